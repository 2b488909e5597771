package help

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/text/width"
)

func pathOf(cmd *cobra.Command) string {
	_, path, _ := strings.Cut(cmd.CommandPath(), " ")
	return path
}

func summary(cmd *cobra.Command) string { return cmp.Or(commandTexts()[pathOf(cmd)], cmd.Short) }

// translatedFlags are the top-level commands whose flags share the texts without a command, such as that of "--reason".
var translatedFlags = strings.Fields(`account certificate console disposal due inspect item pack record registrant report restore review submission
	submit supervision use verification`)

// everywhere are the flags that mean the same in every command but those of "repo".
var everywhere = strings.Fields("as config credential node json help version lang dry-run")

// flagText returns the Chinese text of a flag, from its command or the nearest one above it. It is empty if there is none.
func flagText(cmd *cobra.Command, name string) string {
	top := ""
	for ; cmd.HasParent(); cmd = cmd.Parent() {
		if text, ok := commandTexts()[pathOf(cmd)+" --"+name]; ok {
			return text
		}
		top = cmd.Name()
	}
	if slices.Contains(translatedFlags, top) || slices.Contains(everywhere, name) && (top != "repo" || name == "help") {
		return commandTexts()["--"+name]
	}
	return ""
}

// comment matches the English remark after an example.
var comment = regexp.MustCompile(`(?m) +# .*$`)

// InChinese writes the help of cmd. What the catalogue lacks stays English. exitHelp is the note on exit codes that ends most descriptions.
func InChinese(cmd *cobra.Command, exitHelp string) {
	var b strings.Builder
	section := func(key, body string) {
		if body != "" {
			fmt.Fprintf(&b, "\n%s\n%s\n", text(key), strings.Trim(body, "\n"))
		}
	}
	fmt.Fprintln(&b, description(cmd, exitHelp))
	usage := strings.Replace(cmd.UseLine(), "[flags]", "[选项]", 1)
	if cmd.HasAvailableSubCommands() {
		usage += "\n  " + cmd.CommandPath() + " 命令"
	}
	section("usage", "  "+usage)
	if len(cmd.Aliases) > 0 {
		section("aliases", "  "+strings.Join(cmd.Aliases, ", "))
	}
	section("examples", comment.ReplaceAllString(cmd.Example, ""))
	section("commands", commandList(cmd, func(g group) string { return text("group." + g.key) }, summary))
	section("flags", flagList(cmd, cmd.LocalFlags()))
	section("global", flagList(cmd, cmd.InheritedFlags()))
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(&b, "\n%s\n", textWith("see", cmd.CommandPath()))
	}
	fmt.Fprint(cmd.OutOrStdout(), b.String())
}

func description(cmd *cobra.Command, exitHelp string) string {
	if !cmd.HasParent() {
		return text("about") + "\n\n" + text("exit")
	}
	english, usualCodes := strings.CutSuffix(cmd.Long, exitHelp)
	about, ok := commandTexts()[pathOf(cmd)+" ..."]
	if !ok {
		about = summary(cmd) + "。"
		if strings.TrimSpace(english) != cmd.Short+"." {
			about += "\n" + text("more")
		}
	}
	if usualCodes {
		about += "\n\n" + text("exit")
	}
	return about
}

func flagList(cmd *cobra.Command, flags *pflag.FlagSet) string {
	var names, texts []string
	widest := 0
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		shown := *f
		shown.Usage = cmp.Or(flagText(cmd, f.Name), f.Usage)
		value, usage := pflag.UnquoteUsage(&shown)
		name := "      --" + f.Name
		if f.Shorthand != "" {
			name = "  -" + f.Shorthand + ", --" + f.Name
		}
		if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
			usage += textWith("default", f.DefValue)
		}
		name = strings.TrimRight(name+" "+value, " ")
		names, texts, widest = append(names, name), append(texts, usage), max(widest, columns(name))
	})
	var b strings.Builder
	for i, name := range names {
		fmt.Fprintf(&b, "%s%s   %s\n", name, strings.Repeat(" ", widest-columns(name)), texts[i])
	}
	return b.String()
}

// columns returns how wide a terminal shows text.
func columns(text string) (n int) {
	for _, r := range text {
		if n++; slices.Contains([]width.Kind{width.EastAsianWide, width.EastAsianFullwidth}, width.LookupRune(r).Kind()) {
			n++
		}
	}
	return n
}
