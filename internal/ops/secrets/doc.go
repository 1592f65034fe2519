// Package secrets does a host's part in a rotation of the cluster's secret. It chooses the secret that signs the host's
// certificates, and records which secrets the cluster has dropped. It signs the cluster's size and its successor
// record, both of which are stored in etcd, again with the new secret. It also compares the clocks of the members,
// because a wrong clock makes certificates invalid.
//
// Each host derives the same CA from a secret, and signs its own certificates with it. etcd reads the trusted CAs only
// when it starts, but its certificate at each handshake. So a rotation has three steps, and all members must complete
// one before the next begins:
//
//   - Trust: the secret file gets the new secret as its second line, and etcd restarts with both CAs.
//   - Sign: the new secret moves to the first line. A host renews its certificates with it once all members accept it.
//   - Drop: the old secret is removed from the file, and etcd restarts without its CA.
//
// A host finds out how far the others are by probing their TLS ports (package trustprobe). Package rotation has the
// rules. The old secret has a different name at each stage:
//
//   - The former secret is the one with which a member signed before its current one. The member's certificate records
//     it, because the secret file does not show which of two secrets is the newer.
//   - The retiring secret is a former secret that is about to be dropped. Its revocation is stored in etcd in advance,
//     while some host can still sign that, and takes effect once most members no longer trust the secret.
//   - The retired secret is this host's former secret, once the host no longer trusts its CA. The start of etcd without
//     that CA records it as dropped.
//   - A dropped secret is out of use for good. A host ignores it even if an old copy of the secret file brings it back.
//
// A revocation is the statement that a secret is dropped, signed with that secret. Each member keeps its list of
// revocations next to its certificates, and the cluster keeps one in the key rotation.DroppedKey.
package secrets
