package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// This file has the cases behind the verdicts in datadir/doc.go. TestDamagedData and
// TestDamagedSegments hold each against a real etcd.

// damage changes the data dir of a stopped etcd. Without a refusal or a warning, datadir has
// nothing to say, and etcd serves.
type damage struct {
	name string
	do   func(d *damaging)

	on      []string // the minors that have these files, nil for all
	refusal string   // a part of its text. etcd must end
	spares  []string // minors that start, and are not refused
	forgets bool     // instead of ending, etcd may begin a new log as the same member
	warning string   // a part of its text. etcd must not end
}

const (
	walSegments = "member/wal/*.wal"
	snapFiles   = "member/snap/*.snap"
	database    = "member/snap/db"
)

var minors3 = etcds.Since("3.4")

var damagedDatabases = []damage{
	{name: "the database is empty", on: minors3, refusal: "is empty, but", do: func(d *damaging) { d.truncate(d.files(database), 0) }},
	{name: "the database is missing", on: minors3, refusal: "is missing, but", do: func(d *damaging) { d.remove(d.files(database)) }},
	{name: "the database is older", on: minors3, refusal: "older than the newest snapshot", do: func(d *damaging) { d.restore(d.files(database)) }},
	{name: "the database is a directory", on: minors3, refusal: "not a regular file", do: func(d *damaging) { d.remove(d.files(database)); d.mkdir(database) }},
	{name: "the database has one page", on: minors3, refusal: "truncated", do: func(d *damaging) { d.truncate(d.files(database), 4096) }},
	{name: "the database is cut short", on: minors3, refusal: "truncated", do: func(d *damaging) { d.truncate(d.files(database), 3*4096) }},
	{name: "the database is text", on: minors3, refusal: "meta pages", do: func(d *damaging) {
		d.overwrite(d.files(database), 0, bytes.Repeat([]byte("text"), 4096))
	}},
	{name: "its consistent index is no number", on: minors3, refusal: "not a number", do: func(d *damaging) { d.setMeta("consistent_index", "abc") }},
	{name: "a page is zero", on: minors3, refusal: "page", do: func(d *damaging) { d.keyPages(func(_, leaf dbPage) { clear(leaf) }) }},
	{name: "a page has another number", on: minors3, refusal: "another page number", do: func(d *damaging) { d.keyPages(func(_, leaf dbPage) { leaf[0]++ }) }},
	{name: "a page has no type", on: minors3, refusal: "neither a branch nor a leaf", do: func(d *damaging) { d.keyPages(func(_, leaf dbPage) { leaf[8] = 0 }) }},
	{name: "a page has too many entries", on: minors3, refusal: "more entries", do: func(d *damaging) { d.keyPages(func(_, leaf dbPage) { ones(leaf[10:12]) }) }},
	{name: "two pages go beyond the file", on: minors3, refusal: "two pages refer", do: func(d *damaging) {
		d.keyPages(func(branch, leaf dbPage) { branch[13], leaf[13] = 0x7f, 0x7f }) // so they overlap. One alone is a warning
	}},
	{name: "a value goes beyond its page", on: minors3, refusal: "ends outside", do: func(d *damaging) { d.keyPages(func(_, leaf dbPage) { ones(leaf[28:31]) }) }},
	{name: "a page does not exist", on: minors3, refusal: "does not exist", do: func(d *damaging) { d.keyPages(func(branch, _ dbPage) { ones(branch.child(1)[:3]) }) }},
	{name: "a page has two parents", on: minors3, refusal: "two pages refer", do: func(d *damaging) {
		d.keyPages(func(branch, _ dbPage) { copy(branch.child(1), branch.child(0)) })
	}},
	{name: "keys are out of order", on: minors3, refusal: "out of order", do: func(d *damaging) { d.keyPages(func(_, leaf dbPage) { copy(leaf.key(2), leaf.key(0)) }) }},
	{name: "the database that was sent is broken", on: minors3, refusal: ".snap.db", do: func(d *damaging) {
		d.restore(d.files(database))
		d.garbage([]string{d.sent()})
	}},
	{name: "there is only the database that was sent", on: minors3, refusal: "is missing, but", do: func(d *damaging) { d.rename(d.path(database), d.sent()) }},
}

var damagedLogs = []damage{
	// It begins within a record. An invalid length would end the log instead.
	{name: "a sector of the WAL is garbage", refusal: "the record at byte", do: func(d *damaging) {
		d.overwrite(d.files(walSegments), d.find("small30"), bytes.Repeat([]byte{0xff}, 400))
	}},
	{name: "a byte of the WAL is flipped", refusal: "checksum is wrong", do: func(d *damaging) { d.overwrite(d.files(walSegments), d.find("small30"), []byte("X")) }},
	{name: "the WAL is empty", refusal: "ends before its metadata", do: func(d *damaging) { d.truncate(d.files(walSegments), 0) }},
	{name: "the WAL begins with zeros", refusal: "found zeros", do: func(d *damaging) { d.overwrite(d.files(walSegments), 0, make([]byte, 4096)) }},
	{name: "the WAL is text", refusal: "no valid record", do: func(d *damaging) { d.write(d.files(walSegments)[0], bytes.Repeat([]byte("text"), 4096)) }},
	{name: "the WAL has another name", refusal: "name of a WAL segment", do: func(d *damaging) { d.rename(d.files(walSegments)[0], d.path("member/wal/x.wal")) }},
	{name: "a segment is a directory", refusal: "not a regular file", do: func(d *damaging) { d.mkdir("member/wal/0000000000000001-0000000000001000.wal") }},
	{name: "more is committed than there is", on: minors3, refusal: "is committed, but", do: func(d *damaging) { d.walEnd().amend(stateRecord, protoNumber(3, 5000)) }},
	{name: "entries are skipped", on: minors3, refusal: "entry 5000 follows", do: func(d *damaging) { d.walEnd().amend(entryRecord, protoNumber(3, 5000)) }},
	{name: "a record has no known type", on: minors3, refusal: "type is unknown", do: func(d *damaging) { d.walEnd().add(9, []byte("new")) }},
	{name: "a record of 10 MB is cut off", on: minors3, spares: etcds.Since("3.5"), refusal: "length is invalid", do: func(d *damaging) {
		w := d.walEnd().amend(stateRecord, protoBytes(15, make([]byte, 10<<20)))
		d.truncate(d.files(walSegments), w.at-100)
	}},
	{name: "a segment follows", on: minors3, do: func(d *damaging) { d.walEnd().cut(1).cut(2) }},
	{name: "a segment is missing", on: minors3, refusal: "a segment is missing", do: func(d *damaging) { d.walEnd().cut(1).cut(3) }},
	{name: "a segment is of another member", on: minors3, refusal: "another member", do: func(d *damaging) { d.walEnd().cut(1, protoNumber(1, 7)) }},
	{name: "a segment is of another log", on: minors3, refusal: "does not continue", do: func(d *damaging) {
		w := d.walEnd()
		w.sum++
		w.cut(1)
	}},
	{name: "a segment before the last is cut off", on: minors3, refusal: "truncated", do: func(d *damaging) {
		d.walEnd().cut(1)
		d.truncate(d.files(walSegments)[:1], d.end()-5)
	}},
	{name: "the WAL is missing", refusal: "the WAL is missing", forgets: true, do: func(d *damaging) { d.remove(d.files(walSegments)) }},
	{name: "the WAL and the snapshots are missing", on: minors3, refusal: "belongs to a member that ran", forgets: true, do: func(d *damaging) {
		d.remove(d.files(walSegments))
		d.remove(d.files(snapFiles))
	}},
	{name: "there is only a database of garbage", on: minors3, refusal: "cannot be read", do: func(d *damaging) {
		d.remove(d.files(walSegments))
		d.remove(d.files(snapFiles))
		d.garbage(d.files(database))
	}},
}

// leftovers are what crashes and operators leave in a data dir that is sound.
var leftovers = []damage{
	{name: "nothing", do: func(d *damaging) {}},
	{name: "the last record is cut off", do: func(d *damaging) { d.truncate(d.files(walSegments), d.end()-5) }},
	{name: "a sector of the last record was not written", on: minors3, do: func(d *damaging) {
		w := d.walEnd().amend(stateRecord, protoBytes(15, bytes.Repeat([]byte("x"), 4096)))
		d.overwrite(d.files(walSegments), (w.at-2048)&^511, make([]byte, 512))
	}},
	{name: "zeros behind the last record", on: minors3, do: func(d *damaging) { d.truncate(d.files(walSegments), d.end()+4096) }},
	{name: "a meta page was not written", on: minors3, do: func(d *damaging) {
		d.setMeta("one", "") // so that both meta pages have all data
		d.overwrite(d.files(database), 0, make([]byte, 512))
	}},
	{name: "the database has lost free pages", on: minors3, do: (*damaging).cutFreePages},
	{name: "the newest snapshot is garbage", do: func(d *damaging) { d.garbage(last(d.files(snapFiles))) }},
	{name: "the newest snapshot is missing", do: func(d *damaging) { d.remove(last(d.files(snapFiles))) }},
	{name: "all snapshots are missing", do: func(d *damaging) { d.remove(d.files(snapFiles)) }},
	{name: "killed before it took the database that was sent", on: minors3, do: func(d *damaging) {
		d.copy(d.path(database), d.sent())
		d.restore(d.files(database))
	}},
	{name: "files of a crash", do: func(d *damaging) {
		for _, name := range []string{"snap/db.tmp.123", "snap/tmp456", "snap/0000000000000001.snap.db", "snap/0000000000000001-0000000000000001.snap.broken",
			"wal/0.tmp", "wal/1.tmp", "wal/0000000000000000-0000000000000000.wal.broken", "wal.tmp/0000000000000000-0000000000000000.wal"} {
			d.garbage([]string{d.path("member/" + name)})
		}
	}},
	{name: "many snapshots that were not written", do: func(d *damaging) {
		for i := range 40 {
			d.write(d.path(fmt.Sprintf("member/snap/%016x-%016x.snap", 99, i)), nil)
		}
	}},
	{name: "lost+found", do: func(d *damaging) {
		for _, dir := range []string{".", "member", "member/snap", "member/wal"} {
			d.mkdir(dir + "/lost+found")
		}
	}},
	{name: "copies of an operator", on: minors3, do: func(d *damaging) {
		d.copy(d.old+"/member", d.path("member.bak"))
		d.copy(d.old+"/member/wal", d.path("member/wal/old.wal"))
		d.copy(d.files(walSegments)[0], d.files(walSegments)[0]+".bak")
		d.copy(d.path(database), d.path(database+".bak"))
		d.copy(d.path(database), d.path("member/snap/backup.snap"))
	}},
	{name: "files that were moved to another disk", do: func(d *damaging) {
		d.link(d.files(walSegments))
		d.link(d.files(snapFiles))
		d.link(d.files(database))
	}},
	{name: "directories that were moved to another disk", do: func(d *damaging) {
		d.link([]string{d.path("member/wal"), d.path("member/snap"), d.path("member")})
	}},
	{name: "killed in its first start, beside a backup", on: minors3, do: func(d *damaging) {
		d.rename(d.path("member/wal"), d.path("member/wal.tmp"))
		d.remove(d.files(snapFiles))
		d.rename(d.path(database), d.path("member/snap/backup.snap"))
		d.write(d.path(database), nil)
	}},
}

// damagedSegments are kinds of damage to a log whose first segment is before the newest snapshot.
var damagedSegments = []damage{
	{name: "nothing, several segments", do: func(d *damaging) {}},
	{name: "the first segment is missing", do: func(d *damaging) { d.remove(d.files(walSegments)[:1]) }},
	{name: "the first segment is empty", do: func(d *damaging) { d.truncate(d.files(walSegments)[:1], 0) }},
	{name: "the first segment has a flipped byte", on: minors3, refusal: "checksum is wrong", do: func(d *damaging) {
		d.overwrite(d.files(walSegments)[:1], 1<<20, []byte("Y"))
	}},
	{name: "the first segment has a record of no known type", on: minors3, do: func(d *damaging) {
		d.overwrite(d.files(walSegments)[:1], d.walEnd().before+9, []byte{9})
	}},
	{name: "all snapshots and the first segment are missing", refusal: "the WAL begins with", spares: etcds.Since("3.7"), do: func(d *damaging) {
		d.remove(d.files(snapFiles))
		d.remove(d.files(walSegments)[:1])
	}},
	{name: "the only snapshot is garbage, and the first segment is missing", refusal: "the WAL begins with", spares: etcds.Since("3.7"), do: func(d *damaging) {
		files := d.files(snapFiles)
		d.garbage(last(files))
		d.remove(files[:len(files)-1])
		d.remove(d.files(walSegments)[:1])
	}},
	// The only member of etcd 3.6 or 3.7 runs, too, but takes minutes to serve. TestDataAhead has these.
	{name: "the last segment is missing", on: []string{"3.4", "3.5"}, warning: "has the data up to entry", do: func(d *damaging) { d.remove(last(d.files(walSegments))) }},
	{name: "the last segment is empty", on: []string{"3.4", "3.5"}, warning: "has the data up to entry", do: func(d *damaging) { d.truncate(last(d.files(walSegments)), 0) }},
	{name: "the last segment ends in a record", on: []string{"3.4", "3.5"}, warning: "has the data up to entry", do: func(d *damaging) { d.truncate(last(d.files(walSegments)), 3001) }},
}

// link moves files or directories out of the data dir, and leaves links.
func (d *damaging) link(files []string) {
	d.each(files, func(file string) error {
		disk, err := os.MkdirTemp(d.h.Dir(), "disk")
		if err != nil {
			return err
		}
		d.rename(file, filepath.Join(disk, "moved"))
		return os.Symlink(filepath.Join(disk, "moved"), file)
	})
}
