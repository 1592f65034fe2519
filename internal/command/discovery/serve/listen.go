package serve

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"github.com/coreos/go-systemd/v22/activation"

	"github.com/sttts/elastic-etcd/certfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// listen returns the socket that systemd passes, or opens one. It adds TLS if that is configured.
func listen(o Options) (net.Listener, error) {
	if o.ClientCertAuth && o.TrustedCAFile == "" {
		return nil, exit.Usagef("--client-cert-auth needs --trusted-ca-file")
	}
	config, err := serverTLS(o.CertFile, o.KeyFile, o.TrustedCAFile)
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}
	l, err := activatedListener()
	if err == nil && l == nil {
		if o.Listen == "" { // net.Listen would pick a random port on all addresses
			return nil, exit.Usagef("--listen is empty: give an address such as 127.0.0.1:8087")
		}
		l, err = net.Listen("tcp", o.Listen)
	}
	if err != nil {
		return nil, exit.Unexpected(fmt.Errorf("serve discovery: %w", err))
	}
	return overTLS(l, config), nil
}

// activatedListener returns the socket that systemd passes by socket activation, or nil.
func activatedListener() (net.Listener, error) {
	listeners, err := activation.Listeners()
	switch {
	case err != nil:
		return nil, err
	case len(listeners) > 1:
		return nil, fmt.Errorf("systemd passes %d sockets, but the service accepts only one", len(listeners))
	case len(listeners) == 0:
		return nil, nil
	case listeners[0] == nil:
		return nil, errors.New("the socket that systemd passes is not listening")
	}
	return listeners[0], nil
}

// serverTLS reads the TLS files of the service, and returns nil if none is given. A renewed
// certificate is served within a minute. With a CA, clients must present a certificate signed by
// it.
func serverTLS(cert, key, ca string) (*tls.Config, error) {
	switch {
	case cert == "" && key == "" && ca == "":
		return nil, nil
	case cert == "" || key == "":
		return nil, errors.New("TLS needs both --cert-file and --key-file")
	}
	pair, err := certfile.ReadRenewed(cert, key)
	if err != nil {
		return nil, fmt.Errorf("read certificate %s and key %s: %w", cert, key, err)
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: pair.ForServer}
	if ca == "" {
		return config, nil
	}
	config.ClientCAs, config.ClientAuth = x509.NewCertPool(), tls.RequireAndVerifyClientCert
	if err := certfile.AddCAs(config.ClientCAs, ca); err != nil {
		return nil, fmt.Errorf("read CA: %w", err)
	}
	return config, nil
}

func overTLS(l net.Listener, config *tls.Config) net.Listener {
	if config == nil {
		return l
	}
	return tls.NewListener(l, config)
}

func scheme(o Options) string {
	if o.CertFile != "" {
		return "https"
	}
	return "http"
}
