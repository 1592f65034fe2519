package clusterconf

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
	"github.com/sttts/elastic-etcd/joiner"
)

// A parser returns the canonical form of a value, which it must accept too. Its error says what is allowed.
type parser func(text string) (string, error)

func oneOf(words ...string) parser {
	return func(text string) (string, error) {
		if word := strings.ToLower(text); slices.Contains(words, word) {
			return word, nil
		}
		return "", errors.New("use one of " + strings.Join(words, ", "))
	}
}

func count(least, most int64) parser {
	return func(text string) (string, error) {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || n < least || n > most {
			return "", fmt.Errorf("use a whole number from %d to %d", least, most)
		}
		return strconv.FormatInt(n, 10), nil
	}
}

// size accepts a number of bytes, or a size with a unit.
func size(least, most int64) parser {
	return func(text string) (string, error) {
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil && text != "" {
			n, err = snapring.ParseBudget(text)
		}
		if err != nil || n < least || n > most {
			return "", fmt.Errorf("use a size from %s to %s, in bytes or with a unit such as MB, GB or GiB", format.Bytes(least), format.Bytes(most))
		}
		return strconv.FormatInt(n, 10), nil
	}
}

// ticks accepts a number of units, as etcd does, or a duration.
func ticks(unit time.Duration, least, most int64) parser {
	return func(text string) (string, error) {
		if d, err := time.ParseDuration(text); err == nil && d%unit == 0 {
			text = strconv.FormatInt(int64(d/unit), 10)
		}

		value, err := count(least, most)(text)
		if err != nil {
			return "", fmt.Errorf("use a duration from %s to %s; a number without a unit is multiplied by %s",
				shortDuration(time.Duration(least)*unit), shortDuration(time.Duration(most)*unit), unit)
		}
		return value, nil
	}
}

func duration(least time.Duration) parser {
	return func(text string) (string, error) {
		d, isValid := timespec.Length(text)
		if !isValid || d < least {
			return "", fmt.Errorf("use a duration of at least %s, with a unit such as s, m or h", shortDuration(least))
		}
		return shortDuration(d), nil
	}
}

var zeroUnits = lazyregexp.New(`(h)0m0s$|(m)0s$`)

func shortDuration(d time.Duration) string { return zeroUnits().ReplaceAllString(d.String(), "$1$2") }

// retention accepts a bare number, because etcd takes it for hours or revisions, depending on the mode.
func retention(text string) (string, error) {
	if value, err := count(0, 1e9)(text); err == nil {
		return value, nil
	}
	return duration(time.Second)(text)
}

func schedule(text string) (string, error) {
	if _, _, err := snapring.ParseSchedule(text); err != nil || text == "" {
		return "", fmt.Errorf("use auto, off, or a duration from %s to 24h", snapring.MinInterval)
	}
	return strings.ToLower(text), nil
}

func changesInterval(text string) (string, error) {
	if _, err := snapring.ParseChangesInterval(text); err != nil || text == "" {
		return "", errors.New("use a duration from 1m to 30m")
	}
	return duration(time.Minute)(text)
}

func budget(text string) (string, error) {
	if _, err := snapring.ParseBudget(text); err != nil || text == "" {
		return "", errors.New("use a size such as 500MB or 4GB")
	}
	return text, nil
}

func hours(text string) (string, error) {
	if _, err := joiner.ParseHours(text); err != nil || text == "" {
		return "", errors.New("use two times of day, such as 22:30-04:00")
	}
	return text, nil
}

// matching accepts the texts that match a pattern. The hosts validate such values further, with the code that uses them.
func matching(pattern, allowed string) parser {
	compiled := lazyregexp.New("^(?:" + pattern + ")$")
	return func(text string) (string, error) {
		if !compiled().MatchString(text) {
			return "", errors.New(allowed)
		}
		return text, nil
	}
}

// listOf accepts a comma-separated list, whose order does not matter.
func listOf(item parser) parser {
	return func(text string) (string, error) {
		items := strings.Split(text, ",")
		for i := range items {
			var err error
			if items[i], err = item(strings.TrimSpace(items[i])); err != nil {
				return "", err
			}
		}
		slices.Sort(items)
		return strings.Join(slices.Compact(items), ","), nil
	}
}

var (
	recipients = listOf(matching(`age1[a-z0-9]+`, "use the public key that age-keygen prints (age1...), and not a file or the private key"))
	bucketURL  = matching(`no|s3://[^\x00-\x20\x7f-\x{10ffff}@]+`, "use s3://BUCKET/PREFIX, without spaces or a login, or no")
	hostNames  = listOf(matching(`[\w.:-]+`, "use DNS names and IP addresses, separated by commas"))
	ciphertext = matching(`[0-9a-f]{8}:[0-9a-f]+(,[0-9a-f]{8}:[0-9a-f]+)*`, "pass the file with the keys as --bucket-credentials FILE")
)
