// Package security tests TLS, etcd's authentication, the shared secret and its rotation, and the certificates
// and users of client applications.
package security
