package term

import (
	"io"
	"os"

	"golang.org/x/sys/windows"
)

// takesEscapes turns escape sequences on. A console prints them as text until then.
func takesEscapes(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	var mode uint32
	console := windows.Handle(f.Fd())
	return windows.GetConsoleMode(console, &mode) == nil && windows.SetConsoleMode(console, mode|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING) == nil
}
