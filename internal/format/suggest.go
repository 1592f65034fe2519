package format

import "strings"

// Suggestion asks for the known name that is most like an unknown one. It returns "" if none
// is similar. A prefix that all names have does not count.
func Suggestion(prefix, name string, known []string) string {
	name = strings.TrimPrefix(name, prefix)
	near, distance := "", min(len(name)/4+2, len(name))
	for _, k := range known {
		k = strings.TrimPrefix(k, prefix)
		if len(name)-len(k) >= distance { // a long name would take long
			continue
		}
		if d := editDistance(name, k); d < distance {
			near, distance = k, d
		}
	}
	if near == "" {
		return ""
	}
	return ": did you mean " + prefix + near + "?"
}

// editDistance counts the letters to insert, delete or replace to turn one word into the other.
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
