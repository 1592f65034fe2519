package transcript

import (
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/docs/page"
)

var (
	// progress matches the lines with which a command tells a pipe how far it is. Their number depends on its speed.
	progress = regexp.MustCompile(`(?m)^([\d:.]{12} info |Making sure that |Waiting(:| for the) |etcd is (starting|running)).*\n?`)

	// accidental matches what differs from run to run, and is not hidden by page.Mask.
	accidental = regexp.MustCompile(strings.Join([]string{
		`password: "\w+"`,
		`(which was )?(less|more) than`, // an age
		`(before |to )?<date>`,          // a period can be a single second
		`revisions \d+ to \d+|--undo=\d+`,
		`\b\d+ (etcd-|<size>|<date>)`,     // a column of revisions
		`according to:? (10\.|member ).*`, // the evidence of explain depends on who has answered in time
		`cluster ID <id>.*`,               // and so do its details
	}, "|"))

	// rowsByID matches the rows of a table that is sorted by ID. The ID of a member that has joined is random.
	rowsByID = regexp.MustCompile(`(?m)(^  [0-9a-f]{8,16} .*\n)+`)

	// latestSnapshot matches how snapshot list marks it. Of two snapshots from the same second, it can be the frequent one.
	latestSnapshot = regexp.MustCompile(`(?m)^  .*  frequent/.*\n| \(?latest\)?$`)

	exitStatus = regexp.MustCompile(`\[exit status -?\d+\]$`)
)

// words returns the part of an output that is the same in each run. That excludes where its lines end, which depends on
// the length of IDs, times and sizes.
func words(output string) []string {
	output = latestSnapshot.ReplaceAllString(output, "")
	output = rowsByID.ReplaceAllStringFunc(output, sortRows)
	output = page.Mask(progress.ReplaceAllString(output, ""))
	return strings.Fields(accidental.ReplaceAllString(output, ""))
}

func sortRows(table string) string {
	var rows []string
	for row := range strings.Lines(table) {
		rows = append(rows, page.Mask(row)+"\n")
	}
	slices.Sort(rows)
	return strings.Join(rows, "")
}

// IsSame reports whether two outputs have the same words. If not even a time or a size differs, their layout must match too.
func IsSame(want, got string) bool {
	if slices.Equal(strings.Fields(want), strings.Fields(got)) {
		return want == got
	}
	return slices.Equal(words(want), words(got))
}

// IsContained reports whether got has the exit status of want, and all of its words in their order.
func IsContained(want, got string) bool {
	missing := words(want)
	for _, word := range words(got) {
		if len(missing) > 0 && word == missing[0] {
			missing = missing[1:]
		}
	}
	return len(missing) == 0 && exitStatus.FindString(want) == exitStatus.FindString(got)
}
