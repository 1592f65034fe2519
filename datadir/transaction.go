package datadir

import "github.com/sttts/elastic-etcd/datadir/bolt"

// Transaction returns the number of the last transaction of the database, 0 if it cannot be read.
func Transaction(dataDir string) uint64 {
	p, err := openMemberDirs(dataDir, "")
	if err != nil {
		return 0
	}
	defer p.close()
	f, info, err := p.openSnap("db")
	if err != nil {
		return 0
	}
	defer f.Close()
	db, err := bolt.Open(f, info.Size())
	if err != nil {
		return 0
	}
	return db.Tx()
}
