// Package remoterestore has the rules by which an operator restores a snapshot on a host of a group without logging in
// there. The two sides communicate through the bucket of the token: each waiting host keeps an Offer there, and the
// operator's command writes a Request that names one offer.
//
// There is only one request, and it changes only by compare-and-swap:
//
//	requested -> committed -> done
//	requested or committed -> failed or withdrawn
//
// A host puts restored data in place only after it has committed the request, and a committed request blocks every
// other restore. It becomes done once the new cluster writes a heartbeat, which blocks them from then on. So no timeout
// ever passes a restore to another host.
//
// A group is a cluster whose hosts an auto-scaling group creates and destroys. Its token is its discovery URL, a prefix
// in a bucket. The heartbeat is an object there that running members keep rewriting. It counts as alive while it is
// recent, unless a verified one says that its writer has stopped. A replica is a copy of that bucket under another URL.
//
// The rules are pure functions. Package internal/command/remoterestore executes them.
package remoterestore
