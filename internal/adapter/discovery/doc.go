// Package discovery implements the discovery sources, from which a host learns where its cluster
// is, or which hosts are to bootstrap it: a token of etcd's v2 or v3 discovery protocol (V2, V3), a
// list of members (Static), DNS SRV records (SRV), and an external command (Command). It also
// creates and deletes tokens.
//
// A source only reads and writes. Package joiner decides what the host does with the result, and
// package server implements the service behind a v2 token.
//
// A token is a directory in a discovery service, with a size N and a list of registrations. A registration
// (joiner.Entry) has a member ID as its key, and the name and peer URLs of a host as its value. The first N
// registrations, in the order of their creation, fill the token's "slots": those hosts are the initial members,
// which bootstrap the cluster. Later registrations only tell other hosts where members may be running. A list of
// members and DNS SRV records are reported in the same form, as if all their hosts had registered. For them,
// "token" means only etcd's --initial-cluster-token.
//
// A Source determines the initial members, and so can bootstrap a cluster. A Hinter only returns addresses, which
// are called hints. Neither returns an error when it reads: the result has the failure in a field. In a
// joiner.Discovery, Error means that the source could not be read, Refuses that a retry will not help because
// access is denied or TLS fails, Missing that the service does not know the token, and Invalid that the content is
// unusable.
//
// # Add a discovery source
//
// A discovery source implements Source if it can bootstrap a cluster, and otherwise Hinter. Parse its flag in
// internal/config/settings/sources.go, and decide in joiner/trust.go how far its addresses are trusted.
package discovery
