package generator

import (
	"cmp"
	"maps"
	"path/filepath"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/unitfile"
)

// environment returns the variables of the unit's process, as far as they can be determined from files. An
// EnvironmentFile= overrides Environment=, and a later file overrides an earlier one (systemd.exec(5)).
// It skips files that cannot be read, and the file that the parameter except names.
func (u Unit) environment(except string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, u.directories)
	maps.Copy(all, u.Environment)
	for _, file := range u.files(except) {
		maps.Copy(all, readEnvFile(file, u.joinsComments))
	}
	return all
}

// fromFiles returns the variables from the unit's environment files, which a drop-in's Environment= cannot override.
func (u Unit) fromFiles(except string) map[string]string {
	files := u
	files.Environment = nil
	files.directories = nil
	return files.environment(except)
}

func (u Unit) files(except string) []string {
	var files []string
	for _, pattern := range u.EnvironmentFiles {
		matches, err := filepath.Glob(pattern)
		if err != nil {
			continue
		}
		for _, m := range matches {
			if m != except {
				files = append(files, m)
			}
		}
	}

	return files
}

func readEnvFile(path string, joined bool) map[string]string {
	b, err := boundedfile.Read(path)
	if err != nil {
		return nil
	}
	return parseEnvFile(string(b), joined)
}

// arguments returns the words that etcd gets from the unit's command.
func (u Unit) arguments(env map[string]string) []string { return skipContainerOptions(u.words(env)) }

// maxCommand limits the number of bytes that variable expansion adds to a command. Linux cannot execute a
// longer command.
const maxCommand = 6 << 20

// words returns the words of the unit's command. It expands variables as systemd does.
func (u Unit) words(env map[string]string) []string {
	var words []string
	room := maxCommand
	value := func(name string) string {
		room -= len(env[name])
		if room < 0 {
			return ""
		}
		return env[name]
	}

	for _, word := range u.Command {
		if name, is := strings.CutPrefix(word, "$"); is && isEnvName(name) {
			words = append(words, Split(value(name))...)
			continue
		}
		words = append(words, expansionPattern().ReplaceAllStringFunc(word, func(found string) string {
			if found == "$$" {
				return "$"
			}
			return value(strings.Trim(found, "${}"))
		}))
	}

	return words
}

// expansionPattern matches what systemd replaces inside a word.
var expansionPattern = lazyregexp.New(`\$\$|\$\{\w+\}`)

// Split splits the value of a variable into words. Quotes protect white space, and a backslash protects
// the next character.
func Split(text string) []string {
	var words []string
	var word []byte // nil = between words
	quote := byte(0)
	for i := 0; i < len(text); i++ {
		isQuote := text[i] == '"' || text[i] == '\''
		switch c := text[i]; {
		case c == '\\' && i+1 < len(text):
			i++
			word = append(word, text[i])
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && isQuote:
			quote = c
			word = append([]byte{}, word...)
		case quote == 0 && strings.IndexByte(" \t\r\n", c) >= 0:
			if word != nil {
				words = append(words, string(word))
			}
			word = nil
		default:
			word = append(word, c)
		}
	}

	if word != nil {
		words = append(words, string(word))
	}

	return words
}

// imageOfEtcd matches the name of an image, but not a volume such as data:/var/lib/etcd.
var imageOfEtcd = lazyregexp.New(`^(\w+://)?[^-/:=][^/:=]*(:\d+)?(/[^/:=]+)*/etcd([:@][^/]*)?$`)

// skipContainerOptions skips the arguments of podman, docker and similar programs that precede the etcd
// image, because these programs have flags with the same names as etcd's, such as --name.
func skipContainerOptions(words []string) []string {
	for i, word := range words {
		if i > 0 && imageOfEtcd().MatchString(word) {
			return words[i:]
		}
	}
	return words
}

// flag returns the value of an etcd flag on the unit's command line.
func flag(arguments []string, name string) (value string, found bool) {
	for i, word := range arguments {
		bare := strings.TrimPrefix(strings.TrimPrefix(word, "-"), "-")
		if bare == word {
			continue
		}
		key, value, assigned := strings.Cut(bare, "=")
		switch {
		case key != name:
		case assigned:
			return value, true
		case i+1 < len(arguments):
			return arguments[i+1], true
		default:
			return "", true
		}
	}

	return "", false
}

func (u Unit) setting(name, ownFile string) string {
	env := u.environment(ownFile)
	if value, found := flag(u.arguments(env), name); found {
		return value
	}
	return env[unitfile.Variable(name)]
}

// Path makes a path absolute, relative to the unit's working directory.
func (u Unit) Path(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	dir := cmp.Or(u.WorkingDirectory, "/")
	return cmp.Or(u.formerPlaceOf(path), filepath.Join(strings.TrimPrefix(dir, "-"), path))
}
