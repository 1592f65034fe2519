// Package browser tests the pages of the discovery service and of doctor, and the manual's site, in a real Chromium.
package browser

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/adapter/discovery/server"
)

// patience is the timeout of the whole test. The test takes seconds on its own, but many times as long while other
// tests are running.
const patience = 8 * time.Minute

// hostile are registrations that must be displayed as plain text. The service refuses
// most of them today, but its store may contain them.
var hostile = []string{
	"<script>document.title='x'</script>=http://a:1",
	"<img src=http://192.0.2.1/x onerror=alert(1)>",
	`"><a href='javascript:alert(1)'>x</a>=javascript:alert(1)`,
	"</bdi></li></ol><h1>hacked</h1>=http://d:1",
	strings.Repeat("\u05d0", 500) + "=http://f:1",
	"many" + strings.Repeat(",many=http://h:1", 120),
}

// TestPages loads the pages at the width of a phone in dark mode, and at the width of a desktop in light mode. With
// ELASTIC_ETCD_SCREENSHOTS=DIR it writes screenshots.
func TestPages(t *testing.T) {
	slots.Parallel(t)
	ctx := start(t)
	base, tokens := serve(t)
	for name, path := range map[string]string{
		"about": "/", "open": tokens[0], "full": tokens[1], "hostile": tokens[2], "none": "/" + strings.Repeat("0", 32),
		"doctor": "/doctor/few", "doctor-hostile": "/doctor/many",
	} {
		ink := map[string]string{}
		for scheme, width := range map[string]int64{"dark": 360, "light": 1200} {
			p := &page{t: t, name: name + "-" + scheme, base: base, missing: name == "none"}
			ink[scheme] = p.load(ctx, path, width, scheme)
		}
		if ink["light"] == ink["dark"] {
			t.Errorf("%s: light and dark look the same: %v", name, ink)
		}
	}
}

// start starts the browser. Without that, each page would start one of its own.
func start(t *testing.T) context.Context {
	t.Helper()
	if _, err := exec.LookPath("chromium"); err != nil {
		t.Skip("needs chromium on PATH: apt-get install chromium")
	}

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox, chromedp.ExecPath("chromium"), chromedp.WSURLReadTimeout(patience))
	ctx, cancel = chromedp.NewExecAllocator(ctx, options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	if err := chromedp.Do(ctx); err != nil {
		t.Fatal(err)
	}

	return ctx
}

// serve returns the URL of a service and the paths of three tokens: one that still waits for initial members, a
// complete one, and one with hostile texts.
func serve(t *testing.T) (base string, tokens []string) {
	t.Helper()
	store, err := server.Open(filepath.Join(t.TempDir(), "discovery.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })

	s, err := server.New(store, server.Options{Report: func(err error) { t.Error(err) }})
	if err != nil {
		t.Fatal(err)
	}

	mux := http.NewServeMux()
	mux.Handle("/", s)
	mux.Handle("/doctor/few", doctorPage(t, []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}, 4))
	mux.Handle("/doctor/many", doctorPage(t, hostile, 60))
	service := httptest.NewServer(mux)
	t.Cleanup(service.Close)
	var hosts []string
	for i := range 4 {
		hosts = append(hosts, fmt.Sprintf("n%d=http://10.0.0.%d:2380", i+1, i+1))
	}

	for i, values := range [][]string{hosts[:2], hosts, hostile} {
		token := strings.Repeat(fmt.Sprint(i+1), 32)
		if err := store.Create(t.Context(), token, server.NewToken{Size: 3}); err != nil {
			t.Fatal(err)
		}
		for i, value := range values {
			if _, _, err := store.Register(t.Context(), token, fmt.Sprint(i+1), value, 1000); err != nil {
				t.Fatal(err)
			}
		}
		tokens = append(tokens, "/"+token)
	}

	return service.URL, tokens
}

// page checks that a page does not scroll sideways, log errors, or load anything from
// elsewhere.
type page struct {
	t       *testing.T
	name    string
	base    string
	missing bool // Chromium logs an error for a page that is not found
	asked   int
}

func (p *page) load(ctx context.Context, path string, width int64, scheme string) (ink string) {
	p.t.Helper()
	ctx, cancel := chromedp.NewContext(ctx) // a new tab
	defer cancel()
	media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}
	_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, media)
	err = errors.Join(err, chromedp.Listen(ctx, p.watch), chromedp.Do(ctx, chromedp.EmulateViewport(width, 800), chromedp.Navigate(p.base+path)))
	if err != nil {
		p.t.Fatalf("%s: %v", p.name, err)
	}

	scrolls, err := chromedp.Run(ctx, chromedp.Evaluate[int64]("document.documentElement.scrollWidth"))
	if err != nil || scrolls > width || p.asked == 0 {
		p.t.Errorf("%s: %d pixels wide, want at most %d; %d requests; %v", p.name, scrolls, width, p.asked, err)
	}

	p.shoot(ctx)
	ink, err = chromedp.Run(ctx, chromedp.Evaluate[string]("getComputedStyle(document.body).color"))
	if err != nil {
		p.t.Error(err)
	}

	return ink
}

func (p *page) shoot(ctx context.Context) {
	dir := os.Getenv("ELASTIC_ETCD_SCREENSHOTS")
	if dir == "" {
		return
	}
	picture, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, p.name+".png"), picture, 0o644)
	}
	if err != nil {
		p.t.Error(err)
	}
}

func (p *page) watch(event any) {
	switch e := event.(type) {
	case *log.EventEntryAdded:
		if !p.missing || !strings.Contains(e.Entry.Text, "404") {
			p.t.Errorf("%s: %s", p.name, e.Entry.Text)
		}
	case *network.EventRequestWillBeSent:
		p.asked++
		if !strings.HasPrefix(e.Request.URL, p.base+"/") && e.Request.URL != "data:," {
			p.t.Errorf("%s requests %s", p.name, e.Request.URL)
		}
	}
}
