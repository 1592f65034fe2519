package discovery

import (
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestDeleteToken(t *testing.T) {
	for _, c := range []struct {
		code  int
		body  string
		says  string // "" = deleted
		final bool
	}{
		{200, `{"action":"delete","node":{}}`, "", false},
		{200, "<html>", "200 OK", true},
		{302, "", "302 Found", true},
		{401, "needs its admin secret", "401 Unauthorized", true},
		{403, "this is not the admin secret", "this is not the admin secret", true},
		{404, `{"errorCode":100}`, "there is no such token", true},
		{405, "method not allowed", "only from elastic-etcd discovery serve", true},
		{503, `{"errorCode":300}`, "503 Service", false},
	} {
		client, at, asked := answering(t, c.code, c.body)
		err := DeleteToken(t.Context(), client, at.JoinPath("0123"), "secret")
		if want := "DELETE /0123 Bearer secret"; *asked != want {
			t.Errorf("asked %q, want %q", *asked, want)
		}
		var refusal *joiner.Refusal
		if c.says == "" && err != nil || c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says) || errors.As(err, &refusal) != c.final) {
			t.Errorf("%d %q: got %v, want %q, final %v", c.code, c.body, err, c.says, c.final)
		}
	}
}
