package records

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the tables of the manual")

// TestManual compares each generated table, which it finds by its header, with the rows.
func TestManual(t *testing.T) {
	for _, c := range []struct{ page, header, rows string }{
		{"reference/configuration.md", "| keys below `_elastic-etcd/` | subject |", subjectRows(Etcd)},
		{"reference/configuration.md", "| objects in a bucket | subject |", subjectRows(Bucket)},
		{"internals/trust.md", "| record | kind | secrets that must have signed it |", signatureRows()},
		{"internals/trust.md", "| event | fate | records |", fateRows()},
	} {
		file := "../../../docs/" + c.page
		page, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		found := regexp.MustCompile(regexp.QuoteMeta(c.header) + `\n[|-]+\n((?:\|.*\n)*)`).FindSubmatchIndex(page)
		if found == nil {
			t.Fatalf("%s has no table %q", c.page, c.header)
		}
		want := slices.Concat(page[:found[2]], []byte(c.rows), page[found[3]:])

		if *update {
			if err := os.WriteFile(file, want, 0o644); err != nil {
				t.Fatal(err)
			}
		} else if !slices.Equal(page, want) {
			t.Errorf("the table %q in %s is outdated: run go test ./internal/rules/records -update", c.header, c.page)
		}
	}
}

// subjects divides the table into the groups that the manual shows. Each begins at its record, and ends before the next.
var subjects = map[*Record]string{
	MembershipLock:  "the [membership lock](../internals/strategies.md#one-host-at-a-time), joins, dead members and the size",
	Settings:        "settings, former secrets and auth",
	RestartLock:     "the restart lock and rolling operations",
	HostInfo:        "each host's state and health, and the operators' commands",
	BackupHistory:   "backups",
	Recovered:       "recoveries and restores",
	Token:           "the discovery token",
	Manifest:        "snapshots and timelines",
	Ring:            "frequent snapshots and changes",
	RebuiltSnapshot: "`restore --remote`",
}

func subjectRows(place Place) (rows string) {
	var order []string
	labels := map[string][]string{}
	for _, r := range table {
		if r.Place != place {
			continue
		}
		if subject, begins := subjects[r]; begins {
			order = append(order, subject)
		}
		subject := order[len(order)-1]
		labels[subject] = append(labels[subject], label(r))
	}

	for _, subject := range order {
		rows += fmt.Sprintf("| %s | %s |\n", strings.Join(labels[subject], ", "), subject)
	}
	return rows
}

func signatureRows() (rows string) {
	for _, r := range table {
		if r.Signatures == Unsigned {
			continue
		}

		kind := "none"
		if r.Kind != "" {
			kind = "`" + string(r.Kind) + "`"
		}
		rows += fmt.Sprintf("| %s | %s | %s |\n", label(r), kind, r.Signatures)
	}
	return rows
}

func fateRows() string {
	lease := map[bool]string{true: "expires with its lease"}
	return rowsByFate("deletion", Lost, func(r *Record) Deletion { return r.Deletion }) +
		rowsByFate("restore", Kept, func(r *Record) Restore { return r.Restore }) +
		rowsByFate("rotation", SignedNextTime, func(r *Record) Rotation { return r.Rotation }) +
		rowsByFate("its member is removed", Stays, func(r *Record) Removal { return r.Removal }) +
		rowsByFate("its writer stops", "stays", func(r *Record) string { return lease[r.Leased] })
}

// rowsByFate has a row for each fate. The last one has the usual fate, and does not list its records.
func rowsByFate[Fate ~string](event string, usual Fate, fateOf func(*Record) Fate) (rows string) {
	var fates []Fate
	labels := map[Fate][]string{usual: {"the others"}}
	for _, r := range table {
		fate := fateOf(r)
		if fate == "" || fate == usual {
			continue
		}
		if labels[fate] == nil {
			fates = append(fates, fate)
		}
		labels[fate] = append(labels[fate], label(r))
	}

	for _, fate := range append(fates, usual) {
		rows += fmt.Sprintf("| %s | %s | %s |\n", event, fate, strings.Join(labels[fate], ", "))
		event = ""
	}

	return rows
}

func label(r *Record) string {
	if r.Place == NotStored {
		return r.Content
	}
	return "`" + strings.TrimPrefix(r.String(), Prefix) + "`"
}
