// Package decisionlog records the decisions of package joiner on this host, such as to join or to remove a member,
// together with the observations of the cluster that led to them, and reads them back for elastic-etcd explain.
//
// It defines the content of a record. Package history, one layer below, stores the files.
package decisionlog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Report is the output of plan -o json, which plan --observation reads back.
type Report struct {
	Policy      joiner.Policy      `json:"policy"`
	Observation joiner.Observation `json:"observation"`
	Plans       []joiner.Plan      `json:"plans"`
	// Warnings are problems that do not keep etcd from starting.
	Warnings []string `json:"warnings,omitempty"`
}

// NewReport returns the report for one or more plans. It has warnings only if the last plan starts
// etcd.
func NewReport(p joiner.Policy, o joiner.Observation, plans []joiner.Plan) Report {
	r := Report{Policy: p, Observation: o, Plans: plans}
	if plans[len(plans)-1].Step == joiner.StepEmit {
		r.Warnings = joiner.Warnings(p, o)
	}
	return r
}

// Discreet returns the report without the discovery token, so that it can be attached to a bug report.
func (r Report) Discreet() Report {
	d := joiner.Decision{Observation: r.Observation}
	r.Observation, r.Plans = d.Discreet().Observation, slices.Clone(r.Plans)
	for i := range r.Plans {
		d.Plan = r.Plans[i]
		r.Plans[i] = d.Discreet().Plan
	}
	return r
}

// Record is one file of the history. It extends Report, so plan --observation can read it.
type Record struct {
	Time    time.Time    `json:"time,omitzero"`
	Run     time.Time    `json:"run,omitzero"` // start of the run
	Version string       `json:"elastic_etcd,omitempty"`
	Rules   joiner.Rules `json:"rules,omitempty"` // empty in the output of plan
	Report
	Result *result `json:"result,omitempty"` // nil if elastic-etcd exited before the step finished
}

// result is the outcome of a step.
type result struct {
	Time  time.Time `json:"time"`
	Error string    `json:"error,omitempty"` // empty on success
}

// Decision returns the first plan, with the policy and the observation that led to it.
func (r Record) Decision() joiner.Decision {
	return joiner.Decision{Rules: r.Rules, Policy: r.Policy, Observation: r.Observation, Plan: r.Plans[0]}
}

const (
	// MaxBytes limits the size of a file that Read accepts, and of each part of the history.
	MaxBytes = 4 << 20
	// MaxObjects limits the number of JSON objects in a file, and thereby the memory that a forged file can consume.
	// The size limit is not enough, because the two bytes {} can decode to a whole member.
	MaxObjects = 100_000
)

// Read reads a file of the history, or the output of plan -o json.
func Read(path string) (Record, error) {
	var r Record
	f, err := os.Open(path)
	if err != nil {
		return r, err
	}
	defer f.Close()

	text, err := io.ReadAll(io.LimitReader(f, MaxBytes+1))
	if err != nil {
		return r, err
	}

	if len(text) > MaxBytes || bytes.Count(text, []byte("{")) > MaxObjects {
		return r, fmt.Errorf("%s is too large for an observation", path)
	}

	if err := json.Unmarshal(text, &r); err != nil {
		return r, fmt.Errorf("%s is not the JSON output of elastic-etcd plan -o json: %w", path, err)
	}

	if r.Policy.Name == "" || len(r.Plans) == 0 {
		return r, fmt.Errorf("%s has no policy or no plan: pass a file with the output of elastic-etcd plan -o json", path)
	}

	return r, nil
}
