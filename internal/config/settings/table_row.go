package settings

import (
	"strconv"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/literal"
)

// Option is a row of Options.Table.
type Option struct {
	Name    string // of the flag; those of the variable and the kernel parameter follow from it
	Usage   string // a word in back quotes names the value
	Section Section
	Value   Value
	Given   *bool // if not nil, it becomes true when the option is set, even to its default

	NoVariable   bool // only the command line can set it
	Hidden       bool // the help omits it
	Repeats      bool // a repetition of the flag extends its comma-separated list
	IsKeyword    bool // the value is one of a few words, which are accepted in any case and stored in lower case
	IsAccessFile bool // commands read this file to reach the cluster or a source, so their sandbox must allow that
}

// Value is a Field of any type.
type Value interface {
	setDefault()
	// parse returns what to write instead, if the text is invalid.
	parse(text string) (advice string)
}

// Scalar lists the types that an option can have.
type Scalar interface {
	string | bool | int | time.Duration
}

// Field is the field of Options that stores an option.
type Field[T Scalar] struct {
	To      *T
	Default T
}

func field[T Scalar](to *T, byDefault T) Value { return Field[T]{to, byDefault} }

func (f Field[T]) setDefault() { *f.To = f.Default }

func (f Field[T]) parse(text string) (advice string) {
	switch to := any(f.To).(type) {
	case *string:
		*to = text
	case *bool:
		on, err := strconv.ParseBool(text)
		if err != nil {
			return literal.Switch(text, "true", "false")
		}
		*to = on
	case *int:
		n, err := strconv.ParseInt(text, 0, strconv.IntSize)
		if err != nil {
			return literal.Count(text)
		}
		*to = int(n)
	case *time.Duration:
		d, err := time.ParseDuration(text)
		if err != nil {
			return literal.Duration(text)
		}
		*to = d
	}

	return ""
}

// Defaults returns the options of a command line without flags. root is as for Options.Table.
func Defaults(root string) Options {
	var o Options
	for _, option := range o.Table(root) {
		option.Value.setDefault()
	}
	return o
}

// Variable returns the name of the option's environment variable.
func (o Option) Variable() string { return environ.OfFlag(o.Name) }

// DescribesSource reports whether the option is a discovery source, or a detail of one.
func (o Option) DescribesSource() bool {
	describesList := o.Name == "hosts" || o.Name == WhenEmptyFlag
	return o.Section == SourceSection || o.Section == V3DiscoverySection || describesList
}

// Ignores reports whether this text in its variable leaves the option unset. An empty text is a value only for a
// string.
func (o Option) Ignores(text string) bool {
	_, isText := o.Value.(Field[string])
	return o.NoVariable || (!isText && environ.IsBlank(text))
}

// Set stores the text of the option's variable. It must accept the same texts as the flag library, which parses that
// variable at a start of etcd.
func (o Option) Set(text string) error {
	if o.IsKeyword {
		text = strings.ToLower(text)
	}

	if _, isText := o.Value.(Field[string]); !isText {
		text = strings.TrimSpace(text)
	}

	if advice := o.Value.parse(text); advice != "" {
		return exit.Usagef("%s is %q, which is not valid: %s (see elastic-etcd --help)", o.Variable(), text, advice).About(o.Name)
	}

	if o.Given != nil {
		*o.Given = true
	}
	return nil
}
