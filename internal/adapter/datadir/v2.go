package datadir

import (
	"fmt"

	"github.com/sttts/elastic-etcd/joiner"
)

// ReadV2 returns the v2 API content of a data directory, even while etcd is running. Read reports this
// only while etcd is stopped, because it requires reading the whole WAL.
func ReadV2(dataDir, walDir string) joiner.V2Data {
	i, err := readLiveLog(dataDir, walDir)
	if err != nil {
		return joiner.V2Data{Unread: fmt.Sprintf("read the data directory %q: %v", dataDir, err)}
	}
	return i.v2()
}

// V2Replay describes the log entries in the v2 API format that etcd would replay at its next start.
type V2Replay struct {
	Entries  bool // any such entries, even those that every member writes up to etcd 3.5
	Requests bool // requests from clients
	Writes   bool // requests other than quorum reads
}

// ReadV2Replay finds the v2 API entries that follow the raft snapshot in the log, even while etcd is
// running.
func ReadV2Replay(dataDir, walDir string) (V2Replay, error) {
	i, err := readLiveLog(dataDir, walDir)
	if err != nil {
		return V2Replay{}, err
	}
	return V2Replay{Entries: i.log.HasV2FormatAfter(i.loadedSnapshot), Requests: i.v2().Logged, Writes: i.log.HasV2WritesAfter(i.loadedSnapshot)}, nil
}

// readLiveLog reads the WAL and its snapshot, even while etcd runs.
func readLiveLog(dataDir, walDir string) (_ *inspection, err error) {
	p, err := openMemberDirs(dataDir, walDir)
	if err != nil {
		return nil, err
	}
	defer p.close()

	segments, err := p.segments()
	if err != nil {
		return nil, err
	}

	i := &inspection{dirs: p}
	i.db.version = joiner.Version{Major: 3, Minor: 5} // the rules of 3.5 tolerate a record that etcd is still writing
	if err := i.readLog(segments); err != nil {
		return nil, err
	}

	if err := i.chooseSnapshot(); err != nil {
		return nil, err
	}

	return i, nil
}

// v2 returns the v2 API content of the snapshot that etcd loads, and of the WAL after it.
func (i *inspection) v2() joiner.V2Data {
	saved := i.snap.Store.V2
	now, logged := i.log.V2After(i.loadedSnapshot, saved)
	return joiner.V2Data{Keys: now.Keys, Auth: now.Auth, Saved: !saved.Empty(), Logged: logged, OldEntries: i.log.HasV2FormatAfter(i.loadedSnapshot)}
}
