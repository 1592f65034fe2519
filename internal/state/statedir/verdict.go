package statedir

import (
	"errors"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/rules/divergence"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/joiner"
)

// VerdictsDir returns the directory of the VerdictFiles for a value of --history-dir, or "" if no history is kept.
func VerdictsDir(setting string) string { return inHistory(setting, hashesDir) }

// VerdictFile keeps this host's verdict on the data of a cluster's members. Without a history, it stores nothing.
type VerdictFile struct {
	dir             string
	cluster, member joiner.ID
}

// VerdictFileOf returns the file for a value of --history-dir. member is this host's, or zero.
func VerdictFileOf(setting string, cluster, member joiner.ID) VerdictFile {
	return VerdictFile{VerdictsDir(setting), cluster, member}
}

// IsKept reports whether the host has a history.
func (f VerdictFile) IsKept() bool { return f.dir != "" }

// Read returns the zero value if the file is missing or cannot be read.
func (f VerdictFile) Read() divergence.Verdict {
	if !f.IsKept() {
		return divergence.Verdict{}
	}

	stored, _ := boundedfile.Read(f.path())
	v := divergence.ParseVerdict(stored)
	if fspath.Exists(f.formerMark()) {
		v.Confirmed = f.member
	}
	return v
}

// Save replaces the verdict.
func (f VerdictFile) Save(v divergence.Verdict) error {
	if !f.IsKept() {
		return nil
	}
	if _, err := atomicfile.Write(f.path(), append(v.Value(), '\n'), publicMode); err != nil {
		return err
	}
	return atomicfile.Remove(f.formerMark())
}

// Delete succeeds if there is no verdict.
func (f VerdictFile) Delete() error {
	if !f.IsKept() {
		return nil
	}
	return errors.Join(atomicfile.Remove(f.formerMark()), atomicfile.Remove(f.path()))
}

func (f VerdictFile) path() string { return filepath.Join(f.dir, f.cluster.String()+".json") }

// formerMark is an empty file in which a stored history may have Verdict.Confirmed. Save migrates it.
func (f VerdictFile) formerMark() string { return filepath.Join(f.dir, f.member.String()+".diverged") }
