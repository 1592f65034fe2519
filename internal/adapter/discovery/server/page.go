package server

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"strings"
	"time"
	"unicode"
)

//go:embed page.html page.css
var pageFiles embed.FS

// pages renders the HTML pages for browsers.
type pages struct {
	templates *template.Template
	style     template.CSS
	policy    string // Content-Security-Policy
}

// newPages loads the templates. The content security policy allows only the page's own style sheet
// and an empty icon. Even if a browser interpreted a registration as markup, it could therefore
// neither run a script nor load anything.
func newPages() pages {
	style, _ := pageFiles.ReadFile("page.css") // embedded
	sum := sha256.Sum256(style)
	words := func(parts ...string) []string { return strings.Fields(strings.Join(parts, " ")) }
	return pages{
		templates: template.Must(template.New("").Funcs(template.FuncMap{"words": words}).ParseFS(pageFiles, "page.html")),
		style:     template.CSS(style),
		policy: "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) +
			"'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
	}
}

// isBrowser reports whether a request gets an HTML page instead of a protocol response. Browsers
// list text/html first in Accept, whereas etcd's clients do not list it at all. A request with a
// query string is always a protocol request.
func isBrowser(r *http.Request, t target) bool {
	first, _, _ := strings.Cut(r.Header.Get("Accept"), ",")
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead
	hasPage := t.kind == 0 || t.kind == kindDir
	return reads && hasPage && r.URL.RawQuery == "" && strings.TrimSpace(first) == "text/html"
}

// page holds the data for one HTML page. kind is the name of its template.
type page struct {
	kind   string
	status int
	Title  string
	Text   string // the message of an error page
	Secret bool   // creating a token requires a secret

	tokenView

	// set by render
	Base  string
	Style template.CSS
}

// errorPage returns a page that consists of a title and one sentence.
func errorPage(status int, title, text string) *page {
	return &page{kind: "error", status: status, Title: title, Text: text}
}

// browse serves a request from a browser.
func (s *Server) browse(w http.ResponseWriter, r *http.Request, t target) {
	base, err := s.baseURL(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	p := s.page(r, t, base)
	text := s.render(p, base)
	end, ok := s.responses.begin(addressKey(r.RemoteAddr), len(text))
	if !ok {
		p = busyPage()
		text, end = s.render(p, base), func() {}
	}
	defer end()

	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", s.pages.policy)
	h.Set("Referrer-Policy", "no-referrer") // the URL contains the token
	w.WriteHeader(p.status)
	_, _ = w.Write(text) // fails if the client is gone
}

func (s *Server) render(p *page, base string) []byte {
	p.Base = base
	p.Style = s.pages.style
	var b bytes.Buffer
	if err := s.pages.templates.ExecuteTemplate(&b, p.kind, p); err != nil {
		s.options.Report(err)
	}
	return b.Bytes()
}

func busyPage() *page {
	return errorPage(http.StatusServiceUnavailable, "Too many requests", "Load the page again in a moment.")
}

func (s *Server) page(r *http.Request, t target, base string) *page {
	switch {
	case !s.rates.allow(r.RemoteAddr, time.Now()):
		return busyPage()
	case t.kind == kindDir:
		return s.tokenPage(r, t.token, base)
	case r.URL.EscapedPath() == "/":
		return &page{kind: "about", status: http.StatusOK, Title: "Bootstrap an etcd cluster", Secret: s.options.MayCreate != nil}
	}
	return unknownTokenPage()
}

func unknownTokenPage() *page {
	return errorPage(http.StatusNotFound, "No such token", "The URL is incomplete, or its token expired or was deleted.")
}

// tokenPage returns the page for a token. Viewing it does not count as a use of the token, because
// the request does not come from a host.
func (s *Server) tokenPage(r *http.Request, token, base string) *page {
	dir, err := s.store.Load(r.Context(), token)
	if errors.Is(err, ErrUnknownToken) {
		return unknownTokenPage()
	}
	if err != nil {
		s.options.Report(err)
		return errorPage(http.StatusInternalServerError, "The store failed", "See the log of the service for the reason.")
	}
	return dir.page(base + "/" + token)
}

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
		v.Free = append(v.Free, i+1)
		v.Reload = reloadTime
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
