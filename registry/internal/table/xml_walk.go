package table

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"io"
	"strings"

	"dengbei/registry/text/typed"
)

// maxTokenBytes bounds a tag or a text of a large XML file.
const maxTokenBytes = 4 << 20

var (
	errLongToken = LimitError{LimitCell, maxTokenBytes}
	errSyntax    = damaged(errors.New("the XML is not well-formed"))
)

const cdataStart, cdataEnd = "<![CDATA[", "]]>"

// splitXML is a [bufio.SplitFunc] for tags and the texts between them.
func splitXML(data []byte, atEOF bool) (int, []byte, error) {
	if len(data) == 0 {
		return 0, nil, nil
	}

	switch length, quoted := tokenLength(data); {
	case quoted > 2*MaxColumns:
		return 0, nil, LimitError{LimitColumns, MaxColumns}
	case length > 0:
		return length, data[:length], nil
	case len(data) >= maxTokenBytes:
		return 0, nil, errLongToken
	case !atEOF:
		return 0, nil, nil
	case data[0] == '<':
		return 0, nil, errSyntax
	}
	return len(data), data, nil
}

// tokenLength returns 0 if the first token of data has no end. It also counts the quoted values of a tag.
func tokenLength(data []byte) (length, quoted int) {
	through := func(end string) int {
		if at := bytes.Index(data, []byte(end)); at >= 0 {
			return at + len(end)
		}
		return 0
	}
	switch {
	case data[0] != '<':
		return max(bytes.IndexByte(data, '<'), 0), 0
	case bytes.HasPrefix(data, []byte("<!--")):
		return through("-->"), 0
	case bytes.HasPrefix(data, []byte(cdataStart)):
		return through(cdataEnd), 0
	case bytes.HasPrefix(data, []byte("<?")):
		return through("?>"), 0
	}

	for i := 1; i < len(data); i++ {
		switch c := data[i]; {
		case c == '>', c == '[' && data[1] == '!': // the declarations in a DOCTYPE are tokens of their own
			return i + 1, quoted
		case c == '"', c == '\'':
			n := bytes.IndexByte(data[i+1:], c)
			if n < 0 {
				return 0, quoted
			}
			i, quoted = i+1+n, quoted+1
		}
	}
	return 0, quoted
}

// elementVisitor is told the elements of a document, without their prefixes. An attribute counts as an element with only a text.
type elementVisitor interface {
	start(name string) error
	end(text []byte) error // which is valid during the call
}

// xmlWalk reads a document within bounded memory. encoding/xml holds a tag of any size, and is too slow to go through a million rows twice.
type xmlWalk struct {
	elementVisitor
	open  []string
	texts [maxDepth][]byte // of the open elements
	names map[string]string
	roots int
}

func walkXML(ctx context.Context, in io.Reader, v elementVisitor) error {
	w := &xmlWalk{elementVisitor: v, names: map[string]string{}}
	tokens := newScanner(in, splitXML)
	for n := 0; tokens.Scan() && tokens.Err() == nil; n++ {
		if n%4096 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if err := w.token(tokens.Bytes()); err != nil {
			return err
		}
	}

	if tokens.Err() == nil && (len(w.open) > 0 || w.roots != 1) {
		return errSyntax
	}
	return tokens.Err()
}

func (w *xmlWalk) token(t []byte) error {
	switch {
	case t[0] != '<':
		text, err := unescape(t)
		if err != nil {
			return err
		}
		return w.addText(text)
	case bytes.HasPrefix(t, []byte(cdataStart)):
		return w.addText(withLineFeeds(t[len(cdataStart) : len(t)-len(cdataEnd)]))
	case t[1] == '!', t[1] == '?':
		return nil
	case t[1] != '/':
		return w.startTag(t[1 : len(t)-1])
	case len(w.open) == 0 || string(bytes.TrimSpace(t[2:len(t)-1])) != w.open[len(w.open)-1]:
		return errSyntax
	}
	return w.closeElement()
}

func (w *xmlWalk) addText(text []byte) error {
	at := len(w.open) - 1
	if at < 0 || len(w.texts[at]) == 0 && len(bytes.TrimSpace(text)) == 0 {
		return nil
	}
	if w.texts[at] = append(w.texts[at], text...); len(w.texts[at]) > maxTokenBytes {
		return errLongToken
	}
	return nil
}

func (w *xmlWalk) startTag(tag []byte) error {
	tag, isEmpty := bytes.CutSuffix(tag, []byte("/"))
	length := 0
	for length < len(tag) && tag[length] > ' ' {
		length++
	}

	name := w.name(tag[:length])
	switch {
	case name == "":
		return errSyntax
	case len(w.open) == maxDepth:
		return LimitError{LimitDepth, maxDepth}
	case len(w.open) == 0:
		w.roots++
	}
	w.texts[len(w.open)] = w.texts[len(w.open)][:0]
	w.open = append(w.open, name)

	if err := w.start(localName(name)); err != nil {
		return err
	}
	if err := w.attributes(tag[length:]); err != nil || !isEmpty {
		return err
	}
	return w.closeElement()
}

func (w *xmlWalk) closeElement() error {
	w.open = w.open[:len(w.open)-1]
	return w.end(bytes.TrimSpace(w.texts[len(w.open)]))
}

func (w *xmlWalk) attributes(rest []byte) error {
	for len(bytes.TrimSpace(rest)) > 0 {
		key, value, _ := bytes.Cut(rest, []byte("="))
		name, value := w.name(bytes.TrimSpace(key)), bytes.TrimSpace(value)
		if name == "" || len(value) == 0 || !isOneOf(value[0], `"'`) {
			return errSyntax
		}
		if value, rest, _ = bytes.Cut(value[1:], value[:1]); bytes.IndexByte(value, '<') >= 0 {
			return errSyntax
		}
		if !isColumnAttribute(name) {
			continue
		}

		text, err := unescape(value)
		if err != nil {
			return err
		}
		if err := w.start(localName(name)); err != nil {
			return err
		}
		if err := w.end(bytes.TrimSpace(text)); err != nil {
			return err
		}
	}
	return nil
}

// isColumnAttribute is false for what programs add for themselves, such as xsi:type.
func isColumnAttribute(name string) bool {
	prefix, local, prefixed := strings.Cut(name, ":")
	return prefix != "xmlns" && (!prefixed || !isAbbreviation(local) || typed.NamesLevel(local))
}

func localName(name string) string { return name[strings.IndexByte(name, ':')+1:] }

// name returns one string for a name that comes again, or "" for what is no name.
func (w *xmlWalk) name(raw []byte) string {
	name, known := w.names[string(raw)]
	if known || len(raw) > HeadBytes || bytes.ContainsAny(raw, "<&=/\"' \t\r\n") {
		return name
	}
	if name = string(raw); len(w.names) < MaxColumns {
		w.names[name] = name
	}
	return name
}

func withLineFeeds(text []byte) []byte {
	if bytes.IndexByte(text, '\r') < 0 {
		return text
	}
	return bytes.ReplaceAll(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
}

// unescape leaves the few texts with entities to the library.
func unescape(text []byte) ([]byte, error) {
	if bytes.IndexByte(text, '&') < 0 {
		return withLineFeeds(text), nil
	}
	token, _ := xml.NewDecoder(bytes.NewReader(text)).RawToken() // its error would quote the cell
	if plain, ok := token.(xml.CharData); ok {
		return plain, nil
	}
	return nil, errSyntax
}
