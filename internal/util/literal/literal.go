// Package literal says what to write in place of a duration, a number or a boolean that a parser has rejected. Each
// function takes the rejected text, and returns advice that begins with "write". The advice has the converted value if
// the meaning of the text is clear.
package literal

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/timespec"
)

// Duration returns the advice for a duration in Go's syntax.
func Duration(text string) string {
	if d, valid := timespec.Length(text); valid {
		return "write " + zeroUnits.ReplaceAllString(d.String(), "$1$2")
	}
	if n, suffix, valid := number(text); valid && suffix == "" {
		return fmt.Sprintf("write it with a unit, such as %ss or %[1]sm", digits(n))
	}
	return "write a duration in the units ms, s, m and h, such as 90s or 5m"
}

// Ticks returns the advice for a duration that is written as a whole number of a unit, whose plural is name.
func Ticks(text string, unit time.Duration, name string) string {
	if d, valid := timespec.Length(text); valid && d%unit == 0 {
		return fmt.Sprintf("write %d (%s, without a unit)", d/unit, name)
	}
	return whole(text, "write a whole number of "+name+", without a unit")
}

// Size returns the advice for a size that is written as a whole number of a unit of that many bytes, whose plural is name.
func Size(text string, unit float64, name string) string {
	otherwise := "write a whole number of " + name + ", without a unit"
	n, suffix, valid := number(text)
	m := sizeSuffix.FindStringSubmatch(suffix)
	if !valid || m == nil {
		return whole(text, otherwise)
	}

	power := float64(strings.Index("_kmgt", m[1]))
	prefix := strings.ToUpper(m[1])
	binary, decimal := n*math.Pow(1024, power)/unit, n*math.Pow(1000, power)/unit
	isAmbiguous := m[2] == "" && power > 0 && isWhole(decimal)
	switch {
	case !isWhole(binary):
		return otherwise
	case isAmbiguous:
		return fmt.Sprintf("write %s for %s %siB, or %s for %[2]s %[3]sB (%[5]s, without a unit)", digits(binary), digits(n), prefix, digits(decimal), name)
	}

	return fmt.Sprintf("write %s (%s, without a unit)", digits(binary), name)
}

// Count returns the advice for a whole number.
func Count(text string) string {
	if n, suffix, valid := number(text); valid && suffix == "k" && isWhole(n*1000) {
		return "write " + digits(n*1000)
	}
	return whole(text, "write a whole number, in digits only")
}

// Switch returns the advice for a setting whose two values are on and off, such as "true" and "false".
func Switch(text, on, off string) string {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "yes", "y", "on", "1", "enable", "enabled":
		return "write " + on
	case "false", "no", "n", "off", "0", "disable", "disabled":
		return "write " + off
	}
	return "write " + on + " or " + off
}

var (
	zeroUnits  = regexp.MustCompile(`(h)0m0s$|(m)0s$`)
	numeral    = regexp.MustCompile(`^((?:[1-9]\d{0,2}(?:[,_' ]\d{3})+|\d+)(?:\.\d+)?(?:e\+?\d+)?) ?([a-z]*)$`)
	separators = regexp.MustCompile(`[,_' ]`)
	sizeSuffix = regexp.MustCompile(`^(?:([kmgt])(i?)b?|b|bytes)$`)
	// groupedByDot matches a number such as 10.000, which is ten in some languages, and ten thousand in others.
	groupedByDot = regexp.MustCompile(`^\d{1,3}\.\d{3}$`)
)

// number splits a text such as "1,000" or "1.5 GiB" into its number, and its suffix in lower case.
func number(text string) (n float64, suffix string, valid bool) {
	m := numeral.FindStringSubmatch(strings.ToLower(strings.TrimSpace(text)))
	if m == nil || groupedByDot.MatchString(m[1]) {
		return 0, "", false
	}
	n, err := strconv.ParseFloat(separators.ReplaceAllString(m[1], ""), 64)
	return n, m[2], err == nil
}

// whole returns the advice for a whole number in another notation, such as 1e4. For any other text, it returns otherwise.
func whole(text, otherwise string) string {
	n, suffix, valid := number(text)
	isBare := valid && suffix == ""
	switch {
	case strings.HasPrefix(text, "-"):
		return otherwise + ", and without a sign"
	case isBare && isWhole(n) && digits(n) == text, isBare && n >= maxExact: // the notation was not the reason
		return "write a smaller number"
	case isBare && isWhole(n):
		return "write " + digits(n)
	}
	return otherwise
}

// maxExact limits the whole numbers that a float64 represents exactly.
const maxExact = 1 << 53

func isWhole(n float64) bool { return n == math.Trunc(n) && n < maxExact }

func digits(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
