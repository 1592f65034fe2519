package etcdauth

import (
	"regexp"
	"strings"
)

// commentWidth is the width of a narrow terminal.
const commentWidth = 80

var (
	commentLine = regexp.MustCompile(`^( *)# (.*)$`)
	// commentedSetting also matches a setting that is commented out. Its value may contain a #.
	commentedSetting = regexp.MustCompile(`^( *)((?:# )?\w+: (?:"(?:[^"\\]|\\.)*"|\w+))  # (.*)$`)
	disabledSetting  = regexp.MustCompile(`^ *# \w+: "`)
)

// FoldComments breaks the long comments of YAML or shell lines. A terminal would otherwise wrap them, and in some
// terminals and pagers the second half is then pasted as a line of its own, without a #.
func FoldComments(text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		content := strings.TrimSuffix(line, "\n")
		setting, comment := commentedSetting.FindStringSubmatch(content), commentLine.FindStringSubmatch(content)
		switch {
		case len(content) <= commentWidth:
			b.WriteString(line)
		case setting != nil:
			b.WriteString(foldComment(setting[1], setting[3]) + setting[1] + setting[2] + "\n")
		case comment != nil && !disabledSetting.MatchString(content):
			b.WriteString(foldComment(comment[1], comment[2]))
		default:
			b.WriteString(line)
		}
	}
	return b.String()
}

func foldComment(indent, text string) (lines string) {
	room := commentWidth - len(indent+"# ")
	for len(text) > room {
		end := strings.LastIndex(text[:room+1], " ")
		if colon := strings.LastIndex(text[:room+1], ": "); colon > 0 && len(text)-colon <= room {
			end = colon + 1 // a command after a colon stays in one piece
		}
		if end <= 0 { // a long path is not broken
			if end = strings.Index(text[1:], " ") + 1; end == 0 {
				break
			}
		}
		lines += indent + "# " + text[:end] + "\n"
		text = text[end+1:]
	}
	return lines + indent + "# " + text + "\n"
}
