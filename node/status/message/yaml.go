package message

import "strings"

// ExplainYAML puts advice before an error of the YAML parser whose words do not name its cause. It returns others, and nil, as they are.
func ExplainYAML(err error) error {
	says := func(words string) bool { return err != nil && strings.Contains(err.Error(), words) }

	switch {
	case says("escape"), says("hexdecimal"): // as the library spells it
		return New("agent.backslash").Wrap(err)
	case says("cannot start any token"), says("found a tab character"):
		return New("agent.tab").Wrap(err)
	}
	return err
}
