package cli

import (
	"fmt"
	"reflect"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// At a start, the flag library parses the variables. check-config and restart predict that with the table's parser.
func TestTableParsesLikeTheFlagLibrary(t *testing.T) {
	for row := range blankApp().flags.table {
		for _, text := range []string{"", " ", "0", "1", "-1", "010", "0x1f", "1_000", "99999999999999999999", "T", " 1\n", " x ", "yes", "90s", "5min", `a,"b"`} {
			got := settings.Defaults("")
			option := got.Table("")[row]
			var gotErr error
			if !option.Ignores(text) {
				gotErr = option.Set(text)
			}

			a := newApp(input{env: environ.Vars{option.Variable() + "=" + text}, options: settings.Defaults("")}, nil, nil)
			flags := a.flags.global(option.Section)
			succeed(t, setDefaults(flags))
			wantErr := readVariables(flags)

			if fmt.Sprint(gotErr) != fmt.Sprint(wantErr) {
				t.Errorf("error for %s=%q is %v, want %v", option.Variable(), text, gotErr, wantErr)
			}
			if !reflect.DeepEqual(got, a.in.options) {
				t.Errorf("options for %s=%q are %+v, want %+v", option.Variable(), text, got, a.in.options)
			}
		}
	}
}
