package screen

import (
	"reflect"
	"testing"
)

func TestStepsOn(t *testing.T) {
	for screen, want := range map[string][]Step{
		"Down\n\n1. Start\n   it:\n     start\n   Then:\n     look\n2. Wait.\n[exit status 3]": {
			{{"Start it:", "start"}, {"Then:", "look"}}, {{"Wait.", ""}},
		},
		"Risks\n  1. First:\n       a\n\n  1. Other:\n       b": {{{"First:", "a"}}},
		"Down\n\nStart it:\n  start\n  look":                    {{{"Start it:", "start"}, {"", "look"}}},
		"error: down\nwhat to do: run:\n  start":                {{{"run:", "start"}}},
		"All is well":                                           nil,
	} {
		if got := StepsOn(screen); !reflect.DeepEqual(got, want) {
			t.Errorf("the steps of\n%s\nare %q, want %q", screen, got, want)
		}
	}
}
