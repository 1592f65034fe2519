// Package decisionlog keeps the decisions of this host with what they rested on, and reads them
// back for elastic-etcd explain.
package decisionlog

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Report is the JSON of plan. --observation reads it back.
type Report struct {
	Policy      joiner.Policy      `json:"policy"`
	Observation joiner.Observation `json:"observation"`
	Plans       []joiner.Plan      `json:"plans"`
	// Warnings are problems that do not keep etcd from starting.
	Warnings []string `json:"warnings,omitempty"`
}

func NewReport(p joiner.Policy, o joiner.Observation, plans []joiner.Plan) Report {
	r := Report{Policy: p, Observation: o, Plans: plans}
	if plans[len(plans)-1].Step == joiner.StepEmit {
		r.Warnings = joiner.Warnings(p, o)
	}
	return r
}

// Record is a decision in the history. It has the keys of plan -o json.
type Record struct {
	Time    time.Time    `json:"time,omitzero"`
	Run     time.Time    `json:"run,omitzero"` // start of the run
	Version string       `json:"elastic_etcd,omitempty"`
	Rules   joiner.Rules `json:"rules,omitempty"` // "" = the JSON of plan
	Report
	Result *result `json:"result,omitempty"` // of a step; nil = the run ended before
}

// result is how a step ended.
type result struct {
	Time  time.Time `json:"time"`
	Error string    `json:"error,omitempty"` // "" = it was done
}

// Decision returns the first plan, with what it rests on.
func (r Record) Decision() joiner.Decision {
	return joiner.Decision{Rules: r.Rules, Policy: r.Policy, Observation: r.Observation, Plan: r.Plans[0]}
}

// MaxBytes bounds an observation file, and each part of the history, in bytes.
// MaxObjects bounds the memory that a forged file takes: {} may be a whole member.
const (
	MaxBytes   = 4 << 20
	MaxObjects = 100_000
)

// Read reads a decision of the history, or the JSON of plan.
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
		return r, fmt.Errorf("%s is not JSON of elastic-etcd plan -o json: %w", path, err)
	}
	if r.Policy.Name == "" || len(r.Plans) == 0 {
		return r, fmt.Errorf("%s has no policy or no plan: give a file that elastic-etcd plan -o json printed", path)
	}
	return r, nil
}
