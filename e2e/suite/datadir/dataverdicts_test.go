package datadir

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// This file has the test cases for the rules in internal/adapter/datadir/doc.go. TestDamagedData and TestDamagedSegments check each of
// them against a real etcd.

// damage is a change to the data directory of a stopped etcd. If it has neither a refusal nor a warning, datadir must
// report nothing, and etcd must serve.
type damage struct {
	name string
	do   func(d *scenario.DataDamager)

	on           []string // the minor versions that have these files, or nil for all
	refusal      string   // part of the expected refusal; etcd must exit
	toleratedBy  []string // minor versions that start anyway, and are not refused
	startsNewLog bool     // instead of exiting, etcd may begin a new log as the same member
	warning      string   // part of the expected warning; etcd must not exit
}

var v3Versions = etcds.Since("3.4")

var damagedDatabases = []damage{
	{name: "the database is empty", on: v3Versions, refusal: "is empty, but", do: func(d *scenario.DataDamager) { truncate(d, d.Files(scenario.DatabaseFile), 0) }},
	{name: "the database is missing", on: v3Versions, refusal: "is missing, but", do: func(d *scenario.DataDamager) { remove(d, d.Files(scenario.DatabaseFile)) }},
	{name: "the database is older", on: v3Versions, refusal: "older than the newest snapshot", do: func(d *scenario.DataDamager) { restore(d, d.Files(scenario.DatabaseFile)) }},
	{name: "the database is a directory", on: v3Versions, refusal: "not a regular file", do: func(d *scenario.DataDamager) {
		remove(d, d.Files(scenario.DatabaseFile))
		mkdir(d, scenario.DatabaseFile)
	}},
	{name: "the database has one page", on: v3Versions, refusal: "truncated", do: func(d *scenario.DataDamager) { truncate(d, d.Files(scenario.DatabaseFile), 4096) }},
	{name: "the database is cut short", on: v3Versions, refusal: "truncated", do: func(d *scenario.DataDamager) { truncate(d, d.Files(scenario.DatabaseFile), 3*4096) }},
	{name: "the database is text", on: v3Versions, refusal: "meta pages", do: func(d *scenario.DataDamager) {
		d.Overwrite(d.Files(scenario.DatabaseFile), 0, bytes.Repeat([]byte("text"), 4096))
	}},
	{name: "its consistent index is no number", on: v3Versions, refusal: "not a number", do: func(d *scenario.DataDamager) { setMeta(d, "consistent_index", "abc") }},
	{name: "a page is zero", on: v3Versions, refusal: "page", do: func(d *scenario.DataDamager) { keyPages(d, func(_, leaf dbPage) { clear(leaf) }) }},
	{name: "a page has another number", on: v3Versions, refusal: "another page number", do: func(d *scenario.DataDamager) { keyPages(d, func(_, leaf dbPage) { leaf[0]++ }) }},
	{name: "a page has no type", on: v3Versions, refusal: "neither a branch nor a leaf", do: func(d *scenario.DataDamager) { keyPages(d, func(_, leaf dbPage) { leaf[8] = 0 }) }},
	{name: "a page has too many entries", on: v3Versions, refusal: "more entries", do: func(d *scenario.DataDamager) { keyPages(d, func(_, leaf dbPage) { ones(leaf[10:12]) }) }},
	{name: "two pages go beyond the file", on: v3Versions, refusal: "two pages refer", do: func(d *scenario.DataDamager) {
		// This makes the two pages overlap. One such page alone causes only a warning.
		keyPages(d, func(branch, leaf dbPage) { branch[13], leaf[13] = 0x7f, 0x7f })
	}},
	{name: "a value goes beyond its page", on: v3Versions, refusal: "ends outside", do: func(d *scenario.DataDamager) { keyPages(d, func(_, leaf dbPage) { ones(leaf[28:31]) }) }},
	{name: "a page does not exist", on: v3Versions, refusal: "does not exist", do: func(d *scenario.DataDamager) { keyPages(d, func(branch, _ dbPage) { ones(branch.child(1)[:3]) }) }},
	{name: "a page has two parents", on: v3Versions, refusal: "two pages refer", do: func(d *scenario.DataDamager) {
		keyPages(d, func(branch, _ dbPage) { copy(branch.child(1), branch.child(0)) })
	}},
	{name: "keys are out of order", on: v3Versions, refusal: "out of order", do: func(d *scenario.DataDamager) { keyPages(d, func(_, leaf dbPage) { copy(leaf.key(2), leaf.key(0)) }) }},
	{name: "the database that was sent is broken", on: v3Versions, refusal: ".snap.db", do: func(d *scenario.DataDamager) {
		restore(d, d.Files(scenario.DatabaseFile))
		garbage(d, []string{sent(d)})
	}},
	{name: "there is only the database that was sent", on: v3Versions, refusal: "is missing, but", do: func(d *scenario.DataDamager) { rename(d, path(d, scenario.DatabaseFile), sent(d)) }},
}

var damagedLogs = []damage{
	// The garbage begins inside a record, because an invalid record length would be read as the end of the log.
	{name: "a sector of the WAL is garbage", refusal: "the record at byte", do: func(d *scenario.DataDamager) {
		d.Overwrite(d.Files(scenario.WALSegments), find(d, "small30"), bytes.Repeat([]byte{0xff}, 400))
	}},
	{name: "a byte of the WAL is flipped", refusal: "checksum is wrong", do: func(d *scenario.DataDamager) {
		d.Overwrite(d.Files(scenario.WALSegments), find(d, "small30"), []byte("X"))
	}},
	{name: "the WAL is empty", refusal: "ends before its metadata", do: func(d *scenario.DataDamager) { truncate(d, d.Files(scenario.WALSegments), 0) }},
	{name: "the WAL begins with zeros", refusal: "found zeros", do: func(d *scenario.DataDamager) { d.Overwrite(d.Files(scenario.WALSegments), 0, make([]byte, 4096)) }},
	{name: "the WAL is text", refusal: "no valid record", do: func(d *scenario.DataDamager) {
		write(d, d.Files(scenario.WALSegments)[0], bytes.Repeat([]byte("text"), 4096))
	}},
	{name: "the WAL has another name", refusal: "name of a WAL segment", do: func(d *scenario.DataDamager) {
		rename(d, d.Files(scenario.WALSegments)[0], path(d, "member/wal/x.wal"))
	}},
	{name: "a segment is a directory", refusal: "not a regular file", do: func(d *scenario.DataDamager) { mkdir(d, "member/wal/0000000000000001-0000000000001000.wal") }},
	{name: "more is committed than there is", on: v3Versions, refusal: "is committed, but", do: func(d *scenario.DataDamager) { endOfWAL(d).amend(stateRecord, protoNumber(3, 5000)) }},
	{name: "entries are skipped", on: v3Versions, refusal: "entry 5000 follows", do: func(d *scenario.DataDamager) { endOfWAL(d).amend(entryRecord, protoNumber(3, 5000)) }},
	{name: "a record has no known type", on: v3Versions, refusal: "type is unknown", do: func(d *scenario.DataDamager) { endOfWAL(d).add(9, []byte("new")) }},
	{name: "a record of 10 MB is cut off", on: v3Versions, toleratedBy: etcds.Since("3.5"), refusal: "length is invalid", do: func(d *scenario.DataDamager) {
		w := endOfWAL(d).amend(stateRecord, protoBytes(15, make([]byte, 10<<20)))
		truncate(d, d.Files(scenario.WALSegments), w.at-100)
	}},
	{name: "a segment follows", on: v3Versions, do: func(d *scenario.DataDamager) { endOfWAL(d).cut(1).cut(2) }},
	{name: "a segment is missing", on: v3Versions, refusal: "a segment is missing", do: func(d *scenario.DataDamager) { endOfWAL(d).cut(1).cut(3) }},
	{name: "a segment is of another member", on: v3Versions, refusal: "another member", do: func(d *scenario.DataDamager) { endOfWAL(d).cut(1, protoNumber(1, 7)) }},
	{name: "a segment is of another log", on: v3Versions, refusal: "does not continue", do: func(d *scenario.DataDamager) {
		w := endOfWAL(d)
		w.sum++
		w.cut(1)
	}},
	{name: "a segment before the last is cut off", on: v3Versions, refusal: "truncated", do: func(d *scenario.DataDamager) {
		endOfWAL(d).cut(1)
		truncate(d, d.Files(scenario.WALSegments)[:1], end(d)-5)
	}},
	{name: "the WAL is missing", refusal: "the WAL is missing", startsNewLog: true, do: func(d *scenario.DataDamager) { remove(d, d.Files(scenario.WALSegments)) }},
	{name: "the WAL and the snapshots are missing", on: v3Versions, refusal: "belongs to a member that ran", startsNewLog: true, do: func(d *scenario.DataDamager) {
		remove(d, d.Files(scenario.WALSegments))
		remove(d, d.Files(scenario.SnapFiles))
	}},
	{name: "there is only a database of garbage", on: v3Versions, refusal: "cannot be read", do: func(d *scenario.DataDamager) {
		remove(d, d.Files(scenario.WALSegments))
		remove(d, d.Files(scenario.SnapFiles))
		garbage(d, d.Files(scenario.DatabaseFile))
	}},
}

// leftovers are what crashes and operators leave in a data directory that is still intact.
var leftovers = []damage{
	{name: "nothing", do: func(d *scenario.DataDamager) {}},
	{name: "the last record is cut off", do: func(d *scenario.DataDamager) { truncate(d, d.Files(scenario.WALSegments), end(d)-5) }},
	{name: "a sector of the last record was not written", on: v3Versions, do: func(d *scenario.DataDamager) {
		w := endOfWAL(d).amend(stateRecord, protoBytes(15, bytes.Repeat([]byte("x"), 4096)))
		d.Overwrite(d.Files(scenario.WALSegments), (w.at-2048)&^511, make([]byte, 512))
	}},
	{name: "zeros behind the last record", on: v3Versions, do: func(d *scenario.DataDamager) { truncate(d, d.Files(scenario.WALSegments), end(d)+4096) }},
	{name: "a meta page was not written", on: v3Versions, do: func(d *scenario.DataDamager) {
		setMeta(d, "one", "") // so that both meta pages have all data
		d.Overwrite(d.Files(scenario.DatabaseFile), 0, make([]byte, 512))
	}},
	{name: "the database has lost free pages", on: v3Versions, do: cutFreePages},
	{name: "the newest snapshot is garbage", do: func(d *scenario.DataDamager) { garbage(d, last(d.Files(scenario.SnapFiles))) }},
	{name: "the newest snapshot is missing", do: func(d *scenario.DataDamager) { remove(d, last(d.Files(scenario.SnapFiles))) }},
	{name: "all snapshots are missing", do: func(d *scenario.DataDamager) { remove(d, d.Files(scenario.SnapFiles)) }},
	{name: "killed before it took the database that was sent", on: v3Versions, do: func(d *scenario.DataDamager) {
		copyData(d, path(d, scenario.DatabaseFile), sent(d))
		restore(d, d.Files(scenario.DatabaseFile))
	}},
	{name: "files of a crash", do: func(d *scenario.DataDamager) {
		for _, name := range []string{"snap/db.tmp.123", "snap/tmp456", "snap/0000000000000001.snap.db", "snap/0000000000000001-0000000000000001.snap.broken",
			"wal/0.tmp", "wal/1.tmp", "wal/0000000000000000-0000000000000000.wal.broken", "wal.tmp/0000000000000000-0000000000000000.wal"} {
			garbage(d, []string{path(d, "member/"+name)})
		}
	}},
	{name: "many snapshots that were not written", do: func(d *scenario.DataDamager) {
		for i := range 40 {
			write(d, path(d, fmt.Sprintf("member/snap/%016x-%016x.snap", 99, i)), nil)
		}
	}},
	{name: "lost+found", do: func(d *scenario.DataDamager) {
		for _, dir := range []string{".", "member", "member/snap", "member/wal"} {
			mkdir(d, dir+"/lost+found")
		}
	}},
	{name: "copies of an operator", on: v3Versions, do: func(d *scenario.DataDamager) {
		copyData(d, d.Old+"/member", path(d, "member.bak"))
		copyData(d, d.Old+"/member/wal", path(d, "member/wal/old.wal"))
		copyData(d, d.Files(scenario.WALSegments)[0], d.Files(scenario.WALSegments)[0]+".bak")
		copyData(d, path(d, scenario.DatabaseFile), path(d, scenario.DatabaseFile+".bak"))
		copyData(d, path(d, scenario.DatabaseFile), path(d, "member/snap/backup.snap"))
	}},
	{name: "files that were moved to another disk", do: func(d *scenario.DataDamager) {
		link(d, d.Files(scenario.WALSegments))
		link(d, d.Files(scenario.SnapFiles))
		link(d, d.Files(scenario.DatabaseFile))
	}},
	{name: "directories that were moved to another disk", do: func(d *scenario.DataDamager) {
		link(d, []string{path(d, "member/wal"), path(d, "member/snap"), path(d, "member")})
	}},
	{name: "killed in its first start, beside a backup", on: v3Versions, do: func(d *scenario.DataDamager) {
		rename(d, path(d, "member/wal"), path(d, "member/wal.tmp"))
		remove(d, d.Files(scenario.SnapFiles))
		rename(d, path(d, scenario.DatabaseFile), path(d, "member/snap/backup.snap"))
		write(d, path(d, scenario.DatabaseFile), nil)
	}},
}

// damagedSegments are kinds of damage to a log whose first segment is before the newest snapshot.
var damagedSegments = []damage{
	{name: "nothing, several segments", do: func(d *scenario.DataDamager) {}},
	{name: "the first segment is missing", do: func(d *scenario.DataDamager) { remove(d, d.Files(scenario.WALSegments)[:1]) }},
	{name: "the first segment is empty", do: func(d *scenario.DataDamager) { truncate(d, d.Files(scenario.WALSegments)[:1], 0) }},
	{name: "the first segment has a flipped byte", on: v3Versions, refusal: "checksum is wrong", do: func(d *scenario.DataDamager) {
		d.Overwrite(d.Files(scenario.WALSegments)[:1], 1<<20, []byte("Y"))
	}},
	{name: "the first segment has a record of no known type", on: v3Versions, do: func(d *scenario.DataDamager) {
		d.Overwrite(d.Files(scenario.WALSegments)[:1], endOfWAL(d).before+9, []byte{9})
	}},
	{name: "all snapshots and the first segment are missing", refusal: "the WAL begins with", toleratedBy: etcds.Since("3.7"), do: func(d *scenario.DataDamager) {
		remove(d, d.Files(scenario.SnapFiles))
		remove(d, d.Files(scenario.WALSegments)[:1])
	}},
	{name: "the only snapshot is garbage, and the first segment is missing", refusal: "the WAL begins with", toleratedBy: etcds.Since("3.7"), do: func(d *scenario.DataDamager) {
		files := d.Files(scenario.SnapFiles)
		garbage(d, last(files))
		remove(d, files[:len(files)-1])
		remove(d, d.Files(scenario.WALSegments)[:1])
	}},
	// A single member of etcd 3.6 or 3.7 also runs in these cases, but takes minutes to serve. TestDataAhead covers
	// those versions.
	{name: "the last segment is missing", on: []string{"3.4", "3.5"}, warning: "has the data up to entry", do: func(d *scenario.DataDamager) { remove(d, last(d.Files(scenario.WALSegments))) }},
	{name: "the last segment is empty", on: []string{"3.4", "3.5"}, warning: "has the data up to entry", do: func(d *scenario.DataDamager) { truncate(d, last(d.Files(scenario.WALSegments)), 0) }},
	{name: "the last segment ends in a record", on: []string{"3.4", "3.5"}, warning: "has the data up to entry", do: func(d *scenario.DataDamager) { truncate(d, last(d.Files(scenario.WALSegments)), 3001) }},
}

// link moves files or directories out of the data dir, and leaves links.
func link(d *scenario.DataDamager, files []string) {
	d.Each(files, func(file string) error {
		disk, err := os.MkdirTemp(d.Host.Dir(), "disk")
		if err != nil {
			return err
		}
		rename(d, file, filepath.Join(disk, "moved"))
		return os.Symlink(filepath.Join(disk, "moved"), file)
	})
}
