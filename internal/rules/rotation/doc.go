// Package rotation decides the steps by which a running cluster rotates its secret, or migrates to a secret from
// plain http or from a CA of its own. Its functions are pure. Their input is what package trustprobe finds on the
// members' ports, and package secretrotate executes the steps of a rotation.
//
// etcd reads its trusted CAs only when it starts, but reads its certificate at each TLS handshake. There are
// therefore three steps: all members trust the new CA, then all sign with it (use a certificate that it has issued),
// and finally all drop the old CA. A member that does not answer is assumed to have completed none of these steps.
//
// The secret is a file that all hosts share. Each host derives the same CA from it, and issues its own certificates.
// During a rotation the file has two secrets, and a host signs with the first one as soon as all members accept that.
// This package refers to a secret, and to its CA, by the secret's ID.
//
// An old secret passes through these states:
//   - It is a member's former secret once that member signs with the new one. The member's certificate records that,
//     which shows in which direction the rotation goes.
//   - It is retiring once the members have stopped signing with it, but still trust it.
//   - It is dropped once they no longer trust it. The cluster records that (see DroppedKey), so that hosts ignore the
//     secret if an old copy of the file brings it back. An entry of that record is a secret.Revocation.
//
// A cluster with certificates of its own may have a secret that only signs records. For its rotation, see Signing.
package rotation
