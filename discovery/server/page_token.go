package server

import (
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"
)

// Limits for what one page shows. `discovery show` prints everything.
const (
	maxLater = 100 // hosts that registered after the initial members
	maxURLs  = 10  // peer URLs of a host
	maxShown = 120 // characters of a name or a URL
)

// reloadTime is the interval, in seconds, at which a browser reloads the page while initial members
// are missing.
const reloadTime = 15

// tokenView holds the registrations of a token in the form that its page shows.
type tokenView struct {
	URL        string
	Size       int
	Initial    []row
	Free       []int // numbers of the free slots
	Later      []row
	LaterCount int    // number of hosts that registered after the initial members
	Hidden     int    // how many of those the page omits
	Reload     int    // seconds, 0 = never
	Used       string // day of the last use
}

// row is one registration on the page. Its strings are untrusted, so no URL becomes a link, and
// <bdi> prevents a name from reordering the text around it.
type row struct {
	Slot     int
	Name     string
	URLs     []string
	MoreURLs int
}

func (d Directory) page(at string) *page {
	taken := min(len(d.Entries), d.Size)
	v := tokenView{URL: at, Size: d.Size, LaterCount: len(d.Entries) - taken}
	for i, e := range d.Entries[:min(len(d.Entries), d.Size+maxLater)] {
		if i < taken {
			v.Initial = append(v.Initial, e.row(i+1))
		} else {
			v.Later = append(v.Later, e.row(i+1))
		}
	}
	for i := taken; i < d.Size; i++ {
		v.Free, v.Reload = append(v.Free, i+1), reloadTime
	}
	v.Hidden = v.LaterCount - len(v.Later)
	if !d.Used.IsZero() {
		v.Used = d.Used.Format(time.DateOnly)
	}
	return &page{kind: "token", status: http.StatusOK, Title: fmt.Sprintf("%d of %d initial members registered", taken, d.Size), tokenView: v}
}

func (e Entry) row(n int) row {
	list := pairs(e.Value)
	if len(list) == 0 {
		return row{Slot: n, Name: displayText(e.Value)}
	}
	p := row{Slot: n, Name: displayText(list[0].name), MoreURLs: max(0, len(list)-maxURLs)}
	for _, pair := range list[:min(len(list), maxURLs)] {
		p.URLs = append(p.URLs, displayText(pair.url))
	}
	return p
}

// displayText prepares a string from a registration for a page: printable, on one line, and not too
// long. This is needed because the store may contain values that an older version accepted.
func displayText(s string) string {
	printable := strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, s)
	if all := []rune(printable); len(all) > maxShown {
		return string(all[:maxShown]) + "…"
	}
	return printable
}
