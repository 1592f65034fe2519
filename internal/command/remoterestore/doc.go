// Package remoterestore implements a restore without a login: restore --remote on the operator's machine, and restore
// --offer on the waiting hosts of a group. The two sides meet in the bucket of the group's token.
//
// The mailbox is their objects in that bucket. Each host that has no data and finds no member writes an offer, with a
// public key and a random nonce. The operator's command writes the one request, which names a snapshot and the nonce of
// an offer. That host builds the data, commits the request so that it names the new cluster, and only then renames the
// data into place. The heartbeat is an object that a running cluster keeps rewriting.
//
// A group is an auto-scaling group, and its token is the discovery URL through which its hosts find each other. The
// decisions are in internal/rules/remoterestore, imported as rules. The request changes only by compare-and-swap, from
// requested to committed to done, unless it fails or is withdrawn. It is "open" in the first two states. A committed
// request blocks every other restore, so no timeout can result in two clusters.
//
// Snapshots are encrypted with age, and the operator's private key never leaves the operator's machine. The request has
// only the file key, which opens a single snapshot, encrypted to the public key of the offer. A frequent snapshot may
// be continued by files with later changes. The command then "rebuilds" a database from them, and uploads that with a
// key of its own. An offer lists the capabilities of its host.
package remoterestore
