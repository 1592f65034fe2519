package datadir

import (
	"fmt"

	"github.com/sttts/elastic-etcd/joiner"
)

// ReadV2 returns what a data dir has of the API v2. Read tells that only while no etcd runs: it
// takes the whole WAL.
func ReadV2(dataDir, walDir string) joiner.V2Data {
	v, err := readV2(dataDir, walDir)
	if err != nil {
		return joiner.V2Data{Unread: fmt.Sprintf("read the data dir %q: %v", dataDir, err)}
	}
	return v
}

func readV2(dataDir, walDir string) (none joiner.V2Data, err error) {
	p, err := openPlace(dataDir, walDir)
	if err != nil {
		return none, err
	}
	defer p.close()
	segments, err := p.segments()
	if err != nil {
		return none, err
	}
	i := &inspection{p: p}
	i.db.version = joiner.Version{Major: 3, Minor: 5} // its rules take a record that etcd is writing
	if err := i.read(segments); err != nil {
		return none, err
	}
	if err := i.choose(); err != nil {
		return none, err
	}
	return i.v2(), nil
}

// v2 returns what the snapshot that etcd loads has of the API v2, and the WAL after it.
func (i *inspection) v2() joiner.V2Data {
	saved := i.snap.Store.V2
	now, logged := i.log.V2After(i.mark, saved)
	return joiner.V2Data{Keys: now.Keys, Auth: now.Auth, Saved: !saved.Empty(), Logged: logged}
}
