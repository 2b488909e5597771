package delivery

import "dengbei/registry/internal/email"

// Mail is an e-mail as the inspection reads it.
type Mail = email.Message

// IsMail tells a MIME message by its first bytes and the extension of its name.
func IsMail(head []byte, ext string) bool { return email.Is(head, ext) }

// ParseMail reads as much of a MIME or Outlook message as it can.
func ParseMail(b []byte) (*Mail, error) { return email.Parse(b) }
