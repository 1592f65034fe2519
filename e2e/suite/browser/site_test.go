package browser

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/sttts/elastic-etcd/e2e/harness/repo"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestSite builds the manual's site, serves it below a path as GitHub Pages does, and uses it as a reader would. With
// ELASTIC_ETCD_SCREENSHOTS=DIR it writes screenshots.
func TestSite(t *testing.T) {
	slots.Parallel(t)
	dir := t.TempDir()
	server := httptest.NewServer(http.StripPrefix("/manual", http.FileServer(http.Dir(dir))))
	t.Cleanup(server.Close)
	base := server.URL + "/manual"

	// With PROJECT_URL, the site knows another host, from which it must not load anything either.
	if output, err := makeSite(t, repo.Path("."), dir, "PROJECT_URL="+projectURL, "SITE_URL="+base); err != nil {
		t.Fatalf("make site: %v\n%s", err, output)
	}

	t.Run("search", func(t *testing.T) {
		ctx := start(t)
		for query, want := range map[string][]string{
			"no quorum":             {"docs/reference/troubleshooting.html", "docs/disaster.html"},
			"--quota-backend-bytes": {"docs/space.html"},
			"data-no-space":         {"docs/reference/troubleshooting.html"},
			"backup":                {"docs/backup.html"},
			"replace a host":        {"docs/members.html"},
			"certificate expired":   {"docs/certificates.html"},
		} {
			found := openTab(ctx, t, base, 1280).search(query)
			found = found[:min(len(found), 3)]
			t.Logf("%q finds %v", query, found)
			if !slices.ContainsFunc(found, func(page string) bool { return slices.Contains(want, page) }) {
				t.Errorf("want one of %v among the first three pages for %q", want, query)
			}
		}
	})

	t.Run("phone", func(t *testing.T) {
		tab, pictures := openTab(start(t), t, base, 390), 0
		for _, name := range sitePages(t, dir) {
			pictures += tab.check(name)
		}
		if pictures == 0 {
			t.Error("no page has a picture, want the diagrams")
		}
	})
}

// sitePages returns the pages below dir, except that for "not found".
func sitePages(t *testing.T, dir string) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if filepath.Ext(name) == ".html" && name != "404.html" {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	return names
}

// tab is a tab of the browser. It fails the test if a page logs an error, or sends a request that leaves the site.
type tab struct {
	t     *testing.T
	ctx   context.Context
	base  string
	width int64
}

func openTab(ctx context.Context, t *testing.T, base string, width int64) tab {
	t.Helper()
	ctx, cancel := chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	watcher := &page{t: t, name: "the site", base: base}
	watch := func(event any) {
		if e, ok := event.(*runtime.EventExceptionThrown); ok {
			t.Errorf("a script of the site fails: %v", e.ExceptionDetails)
		}

		// The theme's icons are part of its style sheet.
		if e, ok := event.(*network.EventRequestWillBeSent); !ok || !strings.HasPrefix(e.Request.URL, "data:image/") {
			watcher.watch(event)
		}
	}
	err := errors.Join(chromedp.Do(ctx, chromedp.EmulateViewport(width, 800)), chromedp.Listen(ctx, watch))
	if err != nil {
		t.Fatal(err)
	}

	return tab{t: t, ctx: ctx, base: base, width: width}
}

func (b tab) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, steps...); err != nil {
		b.t.Fatal(err)
	}
}

// open loads a page, and waits until the theme's scripts have taken it over and its pictures have loaded or failed.
func (b tab) open(name string) {
	b.t.Helper()
	b.do(chromedp.Navigate(b.base + "/" + name))
	const isReady = `() => Boolean(document.querySelector("#app").__vue_app__ && document.querySelector("main h1")) &&
		[...document.images].every(img => img.complete)`
	if _, err := chromedp.Run(b.ctx, chromedp.PollFunction[bool](isReady, chromedp.WithPollingTimeout(patience/4))); err != nil {
		b.t.Fatalf("the page %q does not start: %v", name, err)
	}
}

// search types a query on the home page, and returns the pages that it finds, the best first.
func (b tab) search(query string) []string {
	b.t.Helper()
	b.open("")
	b.do(chromedp.Click(chromedp.CSS("#local-search button")), chromedp.Click(chromedp.CSS("#localsearch-input")))

	// The query is entered at once, so that no result can be one for its first letters.
	if _, err := chromedp.Call(b.ctx, input.InsertText, input.InsertTextParams{Text: query}); err != nil {
		b.t.Fatal(err)
	}

	const results = `() => {
		const links = [...document.querySelectorAll(".VPLocalSearchBox a.result")]
		return links.length > 0 && [...new Set(links.map(link => link.origin + link.pathname))]
	}`
	found, err := chromedp.Run(b.ctx, chromedp.PollFunction[[]string](results, chromedp.WithPollingTimeout(patience/4)))
	if err != nil {
		b.t.Fatalf("no results for %q: %v", query, err)
	}

	b.shoot("search " + query)
	for i := range found {
		found[i] = strings.TrimPrefix(found[i], b.base+"/")
	}

	return found
}

// check loads a page, checks its width and its pictures, and returns how many of those it has.
func (b tab) check(name string) int {
	b.t.Helper()
	b.open(name)
	type layout struct {
		Width    int64
		Pictures map[string]bool // whether each has loaded
	}
	got, err := chromedp.Run(b.ctx, chromedp.Evaluate[layout](`({
		Width: Math.max(document.documentElement.scrollWidth, document.body.scrollWidth),
		Pictures: Object.fromEntries([...document.querySelectorAll("main img")]
			.map(img => [img.src, img.naturalWidth > 0 && img.height > 0])),
	})`))
	if err != nil {
		b.t.Fatalf("%s: %v", name, err)
	}

	if got.Width > b.width {
		b.t.Errorf("%s is %d pixels wide, want at most %d", name, got.Width, b.width)
	}

	for source, hasLoaded := range got.Pictures {
		if !hasLoaded {
			b.t.Errorf("%s does not show %s", name, source)
		}
	}

	b.shoot(strings.TrimSuffix(name, ".html"))
	return len(got.Pictures)
}

// shoot saves only what is in the window, because some pages are too long for one picture.
func (b tab) shoot(name string) {
	dir := os.Getenv("ELASTIC_ETCD_SCREENSHOTS")
	if dir == "" {
		return
	}

	picture, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	if err == nil {
		name = strings.NewReplacer("/", "-", " ", "-").Replace(name)
		err = os.WriteFile(filepath.Join(dir, "site-"+name+".png"), picture, 0o644)
	}
	if err != nil {
		b.t.Error(err)
	}
}
