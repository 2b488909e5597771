package rpc

import (
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// PartsOf returns the codes of a message as the API sends them. m may be nil.
func PartsOf(m *message.Message) (parts []*nodepb.MessagePart) {
	if m == nil {
		return nil
	}
	for _, p := range m.Parts {
		parts = append(parts, &nodepb.MessagePart{Code: string(p.Code), Params: p.Params, Text: p.Text})
	}
	return parts
}

// MessageOf joins a text of the API and the codes that came with it.
func MessageOf(text string, parts []*nodepb.MessagePart) *message.Message {
	m := &message.Message{Text: text}
	for _, p := range parts {
		m.Parts = append(m.Parts, message.Part{Code: message.Code(p.GetCode()), Params: p.GetParams(), Text: p.GetText()})
	}
	return m
}
