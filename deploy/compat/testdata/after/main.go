// Command after breaks every command of before but the last.
package main

import "github.com/spf13/cobra"

func main() {
	root := &cobra.Command{Use: "tool"}
	add := func(name string, aliases ...string) *cobra.Command {
		c := &cobra.Command{Use: name, Aliases: aliases, Run: func(*cobra.Command, []string) {}}
		root.AddCommand(c)
		return c
	}
	add("alias")
	add("flag").Flags().String("y", "", "a `NAME`")
	add("narrower").Flags().Uint32("x", 0, "a `COUNT`")
	add("number").Flags().Int("x", 0, "a `COUNT`")
	add("repeated").Flags().String("x", "", "a `NAME`")
	add("shorthand").Flags().String("x", "", "a `NAME`")
	add("switch").Flags().String("x", "", "a switch")
	add("wider").Flags().Uint64P("x", "x", 0, "a `NUMBER`")
	_ = root.Execute()
}
