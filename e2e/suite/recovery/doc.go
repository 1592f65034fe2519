// Package recovery tests backups, and the ways back from a disaster: recovering from the loss of quorum,
// restoring a snapshot, and hosts that return with data of the previous cluster.
package recovery
