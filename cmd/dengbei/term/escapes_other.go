//go:build !windows

package term

import "io"

func takesEscapes(w io.Writer) bool { return IsTerminal(w) }
