// Package clusterconfstore reads and writes the cluster's settings in etcd, and keeps a host's copy in step with them. Package
// clusterconf has the formats and the rules.
//
// etcd has one signed record with the settings of config set, and a signed report from each member's host with the
// values that it uses. Each host also has a copy of the record on its disk, from which a lost record is written again.
package clusterconfstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// Store is the settings of one cluster.
type Store struct {
	Etcd    etcdapi.Store
	Cluster joiner.Cluster
	// Keys and Required are the parameters of clusterconf.Copy.Reconcile.
	Keys, Required signed.Keys
}

// Contents is what the cluster stores, as seen by a host with a certain copy.
type Contents struct {
	// Newest is the newer of the stored record and the host's copy.
	Newest clusterconf.Copy
	// Reports are those of the current members.
	Reports map[joiner.ID]clusterconf.Report
	// OtherSecrets has the IDs of the secrets of each member whose host shares none with this one. Anyone who can write can forge them.
	OtherSecrets map[joiner.ID][]string

	isDamaged bool  // the stored record should be replaced by Newest
	revision  int64 // of the stored record
	stored    map[string][]byte
}

// Read reads the record and the reports, with one request.
func (s Store) Read(ctx context.Context, own clusterconf.Copy) (Contents, error) {
	// RecordKey is also a prefix of the keys of the reports.
	keys, err := s.Etcd.List(ctx, clusterconf.RecordKey)
	if err != nil {
		return Contents{}, fmt.Errorf("read the cluster's settings: %w", err)
	}

	c := Contents{OtherSecrets: map[joiner.ID][]string{}, stored: map[string][]byte{}}
	var record []byte
	for _, k := range keys {
		if k.Name == clusterconf.RecordKey {
			record = k.Value
			c.revision = k.Revision
		} else {
			c.stored[k.Name] = k.Value
		}
	}

	c.Newest, c.isDamaged = own.Reconcile(s.Cluster.ID, s.Keys, s.Required, record)

	c.Reports = clusterconf.VerifyReports(s.Keys, s.Cluster.ID, c.stored)
	for member := range c.Reports {
		if !s.isReportKey(clusterconf.ReportKey(member)) {
			delete(c.Reports, member)
		}
	}

	for _, m := range s.Cluster.Members {
		if ids := clusterconf.OtherSecrets(s.Keys, c.stored[clusterconf.ReportKey(m.ID)]); len(ids) > 0 {
			c.OtherSecrets[m.ID] = ids
		}
	}

	return c, nil
}

func (s Store) isReportKey(key string) bool {
	return slices.ContainsFunc(s.Cluster.Members, func(m joiner.Member) bool { return clusterconf.ReportKey(m.ID) == key })
}

// HasPublished reports whether a member's host has stored a report, even one that is not valid.
func (c Contents) HasPublished(member joiner.ID) bool {
	_, isValid := c.Reports[member]
	return isValid || len(c.stored[clusterconf.ReportKey(member)]) > 0
}

// NeedsRepair reports whether the stored record is deleted, forged or outdated, or lacks a signature.
func (c Contents) NeedsRepair() bool { return c.isDamaged }

// ErrConflict means that the stored record has changed since it was read.
var ErrConflict = errors.New("the key " + clusterconf.RecordKey + " has changed in the meantime")

// Write replaces the record that was read, by compare-and-swap.
func (s Store) Write(ctx context.Context, read Contents, r clusterconf.Record) error {
	revision, err := s.Etcd.PutIf(ctx, etcdapi.Key{Name: clusterconf.RecordKey, Value: r.Sign(s.Keys), Revision: read.revision})
	if err == nil && revision == 0 {
		return ErrConflict
	}
	return err
}

// Publish stores a host's report if it has changed, and deletes those of removed members.
func (s Store) Publish(ctx context.Context, read Contents, r clusterconf.Report) error {
	var errs []error
	own := etcdapi.Key{Name: clusterconf.ReportKey(r.Member), Value: r.Sign(s.Keys)}
	if !bytes.Equal(own.Value, read.stored[own.Name]) {
		errs = append(errs, s.Etcd.Put(ctx, own))
	}

	for key := range read.stored {
		if !s.isReportKey(key) {
			errs = append(errs, s.Etcd.Delete(ctx, key))
		}
	}
	return errors.Join(errs...)
}
