package server

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
)

// used returns the number of used bytes in the file.
func used(t *testing.T, f *FileStore) (n int64) {
	t.Helper()
	if err := f.db.View(func(tx *bbolt.Tx) error {
		n = tx.Size() - int64(f.db.Stats().FreeAlloc)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	return n
}

// TestOneAddressHasAnEighth: one address cannot use more than its share of the file, whatever
// tokens it creates. Other addresses can still create tokens.
func TestOneAddressHasAnEighth(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: fills eight databases")
	}

	const limit = 4 << 20
	for name, c := range map[string]struct{ size, value, late int }{
		"many of one":    {1, 40, 0},
		"one, long":      {1, maxValue, 0},
		"two, long":      {2, maxValue, 0},
		"three":          {3, 60, 2},
		"never complete": {99, 0, 0},
		"all of 99":      {99, maxValue, 0},
		"late ones":      {1, 40, 150},
		"long late ones": {1, maxValue, 100},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, err := Open(filepath.Join(t.TempDir(), "db"))
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()

			f.db.NoSync = true
			f.Bound(limit)
			f.Allot(Quota{Bytes: Eighth})
			made := 0
			for f.fillToken(t, "10.0.0.1/32", c.size, c.value, c.late) {
				made++
			}

			if n := used(t, f); made == 0 || n > limit/8 {
				t.Errorf("%d tokens take %d bytes of %d", made, n, limit)
			}

			t.Logf("%d tokens take %d bytes of %d", made, used(t, f), limit/8)
			if err := f.Create(t.Context(), registry.NewToken(), NewToken{Size: 3, By: "10.0.0.2/32"}); err != nil {
				t.Errorf("another address: %v", err)
			}
		})
	}
}

// fillToken creates a token with initial members and later entries, and reports whether the quota
// allowed it.
func (f *FileStore) fillToken(t *testing.T, by string, size, value, late int) bool {
	t.Helper()
	token := registry.NewToken()
	if err := f.Create(t.Context(), token, NewToken{Size: size, By: by}); err != nil {
		if !errors.Is(err, ErrQuota) {
			t.Fatal(err)
		}
		return false
	}

	for i := range size + late {
		if value == 0 {
			break
		}
		url := fmt.Sprintf("m%d=http://h%d", i, i)
		url += strings.Repeat("x", max(0, value-len(url)-2)) + ":1"
		if _, _, err := f.Register(t.Context(), token, fmt.Sprintf("%x", i), url, 1000); err != nil {
			if i < size || !errors.Is(err, ErrQuota) && !errors.Is(err, ErrFull) {
				t.Fatalf("entry %d: %v", i, err)
			}
			return !errors.Is(err, ErrQuota)
		}
	}

	return true
}

// TestQuotaOfAClient: if an address has used up its quota, the response says what to do. Initial members and other
// addresses are still accepted, and the quota survives a restart.
func TestQuotaOfAClient(t *testing.T) {
	s := startService(t, Options{})
	quota := Quota{Tokens: 2, Bytes: 2 * Directory{Size: 1}.Charge()}
	s.store.Allot(quota)
	ask := func(from, method, target string, form url.Values) reply {
		t.Helper()
		r := httptest.NewRequest(method, "http://disco"+target, strings.NewReader(form.Encode()))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		r.RemoteAddr = from
		w := httptest.NewRecorder()
		s.srv.ServeHTTP(w, r)
		return reply{w.Code, w.Header(), w.Body.String()}
	}

	var tokens []string
	for _, from := range []string{"[2001:db8::1]:1", "[2001:db8::2]:2"} { // the same network
		re := ask(from, "GET", "/new?size=1", nil)
		if re.status != 200 {
			t.Fatalf("%d %s", re.status, re.body)
		}
		tokens = append(tokens, strings.TrimPrefix(re.body, "http://disco"))
	}

	full := func(what string) {
		t.Helper()
		if re := ask("[2001:db8::3]:3", "POST", "/new?size=1", nil); re.status != http.StatusTooManyRequests || !strings.Contains(re.body, "--address-tokens") {
			t.Errorf("%s: %d %s", what, re.status, re.body)
		}
	}

	full("a third")
	if re := ask("10.0.0.1:1", "GET", "/new", nil); re.status != 200 {
		t.Errorf("another address: %d %s", re.status, re.body)
	}

	s.stop()
	s.start(Options{})
	s.store.Allot(quota)
	full("after a restart")
	for _, token := range tokens {
		if re := ask("10.0.0.1:1", "PUT", token+"/1", url.Values{"value": {"a=http://a:1"}}); re.status != 201 {
			t.Errorf("an initial member: %d %s", re.status, re.body)
		}
	}

	re := reply{}
	for i := 2; i < 100 && re.status != http.StatusForbidden; i++ {
		re = ask("10.0.0.1:1", "PUT", fmt.Sprintf("%s/%x", tokens[0], i), url.Values{"value": {longValue(i)}})
	}

	if re.errorCode() != codeTooMany || !strings.Contains(re.body, ErrQuota.Error()) {
		t.Errorf("later registrations: %d %s", re.status, re.body)
	}
}
