// Package stores tests whether an S3 store does all that tokens and snapshots need. It starts MinIO, unless the flag -bucket
// names another store. See "make store" and "make ceph".
package stores
