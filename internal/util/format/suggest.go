package format

import "strings"

// Suggestion returns a "did you mean" suffix for the known name that is closest to an unknown one,
// or "" if none is close. The prefix, which all names share, is ignored in the comparison.
func Suggestion(prefix, name string, known []string) string {
	name = strings.TrimPrefix(name, prefix)
	near := ""
	distance := min(len(name)/4+2, len(name))
	for _, k := range known {
		k = strings.TrimPrefix(k, prefix)
		if len(name)-len(k) >= distance { // cannot be closer, and a huge name is slow to compare
			continue
		}
		if d := editDistance(name, k); d < distance {
			near = k
			distance = d
		}
	}

	// The first words of a name, such as --secret for --secret-file.
	for _, k := range known {
		if k = strings.TrimPrefix(k, prefix); near == "" && strings.HasPrefix(k, name+"-") {
			near = k
		}
	}

	if near == "" {
		return ""
	}

	return ": did you mean " + prefix + near + "?"
}

// editDistance returns the Levenshtein distance of two strings, in bytes.
func editDistance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}

	for i := range len(a) {
		diagonal := row[0]
		row[0]++
		for j := range len(b) {
			replaced := diagonal
			if a[i] != b[j] {
				replaced++
			}
			diagonal = row[j+1]
			row[j+1] = min(replaced, row[j]+1, diagonal+1)
		}
	}

	return row[len(b)]
}
