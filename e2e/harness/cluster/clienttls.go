package cluster

import "crypto/tls"

// ClientTLS returns the settings of a client with the certificate of ClientCerts.
func (l *Lab) ClientTLS() *tls.Config {
	l.t.Helper()
	if l.ca == nil {
		l.t.Fatalf("client settings: the lab is not secure")
	}
	return l.ca.config.Clone()
}
