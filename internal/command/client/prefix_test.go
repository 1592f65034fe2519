package client

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
)

func TestLocalPatroniPrefix(t *testing.T) {
	const debian = "{scope: 15-main, namespace: /postgresql-common/}"
	for _, c := range []struct {
		configs       []string
		want, refusal string
	}{
		{[]string{debian, "{scope: 16-main, namespace: postgresql-common}", "{etcd3: {}}"}, "/postgresql-common/", ""},
		{[]string{"{scope: pg}"}, "/service/", ""},
		{[]string{"{scope: pg, namespace: /}"}, "/pg/", ""},
		{[]string{debian, "{scope: pg}"}, "", "--prefix=/postgresql-common/ or --prefix=/service/"},
		{nil, "", "no configuration of Patroni"},
	} {
		root := t.TempDir()
		err := os.MkdirAll(filepath.Join(root, "etc/patroni"), 0o700)
		for i, text := range c.configs {
			err = errors.Join(err, os.WriteFile(filepath.Join(root, "etc/patroni", fmt.Sprint(i, ".yml")), []byte(text), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}

		log, _ := test.NewNullLogger()
		if got, err := LocalPatroniPrefix(log, root); got != c.want || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("LocalPatroniPrefix(%q) = %q, %v, want %q, %q", c.configs, got, err, c.want, c.refusal)
		}
	}
}
