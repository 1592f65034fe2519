package server

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
)

// made returns a new token and its admin secret.
func (s *service) made() (token, secret string) {
	s.t.Helper()
	re := s.do("POST", "/new?size=1", nil)
	secret = re.header.Get(registry.SecretHeader)
	if re.status != 200 || len(secret) != 2*secretBytes {
		s.t.Fatalf("/new: %d %s, secret of %d", re.status, re.body, len(secret))
	}
	return strings.TrimPrefix(re.body, s.http.URL), secret
}

func (s *service) remove(path, authorization string) reply {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), "DELETE", s.http.URL+path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	if authorization != "" {
		r.Header.Set("Authorization", authorization)
	}
	return s.send(r)
}

// TestATokenIsDeletedByItsSecret: deleting a token requires its admin secret, or that of the operator. Afterwards the
// token is unknown.
func TestATokenIsDeletedByItsSecret(t *testing.T) {
	s := startService(t, Options{MayDelete: func(sent string) bool { return sent == "operator" }})
	token, secret := s.made()
	other, othersSecret := s.made()
	s.put(token+"/1", "a=http://a:1")
	if secret == othersSecret {
		t.Error("two tokens have one secret")
	}

	for authorization, want := range map[string]int{
		"": 401, "Basic " + secret: 401, secret: 401, "Bearer": 401, "Bearer " + othersSecret: 403, "Bearer " + secret[1:]: 403,
		"Bearer " + strings.ToUpper(secret): 403, "Bearer " + fmt.Sprintf("%x", s.directory(token).Secret): 403,
	} {
		if re := s.remove(token, authorization); re.status != want || re.status == 401 && re.header.Get("WWW-Authenticate") != "Bearer" {
			t.Errorf("%q: %d %s, want %d", authorization, re.status, re.body, want)
		}
	}

	if re := s.do("GET", token+"/1", nil); re.status != 200 {
		t.Fatalf("it is gone: %d %s", re.status, re.body)
	}

	if re := s.remove(token+"/", "bearer "+secret); re.status != 200 || re.event(t).Action != "delete" {
		t.Errorf("%d %s", re.status, re.body)
	}

	for _, path := range []string{"", "/1", "/_config/size", "?wait=true&recursive=true"} {
		if re := s.do("GET", token+path, nil); re.status != 404 || re.errorCode() != codeKeyNotFound {
			t.Errorf("GET %s: %d %s", path, re.status, re.body)
		}
	}

	if re := s.remove(token, "Bearer "+secret); re.status != 404 {
		t.Errorf("again: %d %s", re.status, re.body)
	}

	if re := s.remove(other, "Bearer operator"); re.status != 200 {
		t.Errorf("by the operator: %d %s", re.status, re.body)
	}
}

func (s *service) directory(token string) Directory {
	s.t.Helper()
	dir, err := s.store.Load(s.t.Context(), token[1:])
	if err != nil {
		s.t.Fatal(err)
	}
	return dir
}

// TestATokenWithoutASecret: only the operator can delete a token that an older version created.
func TestATokenWithoutASecret(t *testing.T) {
	s := startService(t, Options{MayDelete: func(sent string) bool { return sent == "operator" }})
	token := "/" + registry.NewToken()
	if err := s.store.Create(t.Context(), token[1:], NewToken{Size: 1}); err != nil {
		t.Fatal(err)
	}

	for _, sent := range []string{"x", strings.Repeat("0", 2*secretBytes)} {
		if re := s.remove(token, "Bearer "+sent); re.status != 403 || !strings.Contains(re.body, "operator") {
			t.Errorf("%q: %d %s", sent, re.status, re.body)
		}
	}

	if re := s.remove(token, "Bearer operator"); re.status != 200 {
		t.Errorf("%d %s", re.status, re.body)
	}
}

// TestSecretIsNotStored: neither the file nor later answers contain the secret.
func TestSecretIsNotStored(t *testing.T) {
	var reported []string
	s := startService(t, Options{Served: func(r Served) { reported = append(reported, fmt.Sprint(r)) }})
	token, secret := s.made()
	for _, re := range []reply{s.do("GET", token, nil), s.do("HEAD", token, nil), s.do("GET", "/metrics", nil)} {
		if all := re.body + fmt.Sprint(re.header) + strings.Join(reported, ""); strings.Contains(all, secret) {
			t.Errorf("%s", all)
		}
	}
	if dir := s.directory(token); strings.Contains(string(dir.Secret), secret) || !dir.Opens(secret) || dir.Opens("") {
		t.Errorf("kept: %q", dir.Secret)
	}
}

// TestRemovalsAreBounded: removals are rate-limited for each address. Deleting a token also counts as removing all
// its entries.
func TestRemovalsAreBounded(t *testing.T) {
	s := startService(t, Options{NewRate: 0.5, MaxEntries: 10, MaxSize: 5}) // up to eleven removals
	token, secret := s.made()
	s.put(token+"/1", "a=http://a:1")
	for i := range 10 {
		s.put(token+"/2", "b=http://b:1")
		if re := s.do("DELETE", token+"/2", nil); re.status != 200 {
			t.Fatalf("%d: %d %s", i, re.status, re.body)
		}
	}

	if re := s.remove(token, "Bearer "+secret); re.status != 503 || re.header.Get("Retry-After") == "" {
		t.Errorf("the token: %d %s", re.status, re.body)
	}

	s.srv.removals = newRates(0)
	if re := s.remove(token, "Bearer "+secret); re.status != 200 {
		t.Errorf("without a bound: %d %s", re.status, re.body)
	}
}

// TestPollOfDeletedToken: deleting a token ends its long polls. Later polls get an error.
func TestPollOfDeletedToken(t *testing.T) {
	s := startService(t, Options{})
	token, secret := s.made()
	ended := make(chan reply, 1)
	go func() { ended <- s.do("GET", token+"?wait=true&recursive=true&waitIndex=2", nil) }()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for s.srv.waiters.count() == 0 {
		select {
		case <-ctx.Done():
			t.Fatal("no long poll")
		case <-time.After(time.Millisecond):
		}
	}

	if re := s.remove(token, "Bearer "+secret); re.status != 200 {
		t.Fatalf("%d %s", re.status, re.body)
	}

	if re := <-ended; re.status != 200 || re.body != "" {
		t.Errorf("%d %q", re.status, re.body)
	}
}
