package clusterconf

// The settings of etcd that a host can inherit, although the cluster's record cannot hold them.
const (
	ClientURLs  Name = "ETCD_LISTEN_CLIENT_URLS"
	MetricsURLs Name = "ETCD_LISTEN_METRICS_URLS"
	V2API       Name = "ETCD_ENABLE_V2"
	Gateway     Name = "ETCD_ENABLE_GRPC_GATEWAY"
)

// Removable are those of them that config unset accepts. A host that inherited its listener on loopback loses it by setting
// ClientURLs itself.
var Removable = []Name{MetricsURLs, V2API, Gateway}

// Serving says how a member serves its clients. It has no URL, so that a report cannot choose an address for another host.
type Serving struct {
	Listeners
	// HTTP means that the member serves other hosts without TLS. LoopbackHTTP means the same for its own host.
	HTTP         bool `json:"http,omitempty"`
	LoopbackHTTP bool `json:"loopback_http,omitempty"`
	// Issuer has signed the certificate of the client port. It is empty if that port has none.
	Issuer Issuer `json:"issuer,omitempty"`
}

// Issuer is a kind of CA.
type Issuer string

// The issuers.
const (
	BySecret Issuer = "secret"
	ByOwnCA  Issuer = "own-ca"
)

// Listeners is the part of Serving that a host can inherit.
type Listeners struct {
	Loopback bool   `json:"loopback,omitempty"` // the client port is open at 127.0.0.1 too
	Metrics  Port   `json:"metrics,omitzero"`
	V2       bool   `json:"v2,omitempty"`
	Gateway  Switch `json:"gateway,omitempty"`
}

// Switch is a boolean setting of etcd. It is empty if etcd's default applies.
type Switch string

// The values of a Switch.
const (
	On  Switch = "true"
	Off Switch = "false"
)

// Port is a TCP port at which a member listens. The zero value stands for none.
type Port struct {
	Port     uint16 `json:"port"`
	TLS      bool   `json:"tls,omitempty"`
	Network  bool   `json:"network,omitempty"` // it is open at the member's address
	Loopback bool   `json:"loopback,omitempty"`
}

// Scheme returns http or https.
func (p Port) Scheme() string {
	if p.TLS {
		return "https"
	}
	return "http"
}

// LocksOut reports whether clients that could connect to the former member from other hosts cannot connect to this one.
func (s Serving) LocksOut(former Serving) bool {
	if former.HTTP {
		return !s.HTTP
	}
	return former.Issuer != "" && former.Issuer != s.Issuer
}
