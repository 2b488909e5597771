package fournature

import "strings"

// Nature is one of the four natures, by the first digit of an item number.
type Nature string

// The natures, and the group of this system's own items.
const (
	Authenticity Nature = "authenticity" // 真实性
	Integrity    Nature = "integrity"    // 完整性
	Usability    Nature = "usability"    // 可用性
	Safety       Nature = "safety"       // 安全性
	Extra        Nature = "extra"        // not in DA/T 70
)

func natureOf(id string) Nature {
	switch {
	case strings.HasPrefix(id, "1-"):
		return Authenticity
	case strings.HasPrefix(id, "2-"):
		return Integrity
	case strings.HasPrefix(id, "3-"):
		return Usability
	case strings.HasPrefix(id, "4-"):
		return Safety
	default:
		return Extra
	}
}

// Kind says who can give the result of an item.
type Kind string

// The kinds.
const (
	Automatic Kind = "automatic"
	External  Kind = "external" // needs an engine or service outside this program
	Manual    Kind = "manual"   // needs a person
)

// Item is one row of the table of items. What it is stands here; whether it blocks is for a [Scheme] to say.
type Item struct {
	ID   string // as in DA/T 70, without the link: "1-1a", "X-7"
	Kind Kind
	// needs is the input beyond description and bytes without which the item cannot be looked at.
	needs input
	// check looks at the item and notes what it finds. It is nil for what only a [Reading] or a person can tell. Checks run one after
	// the other once all bytes were read, in the order of the table.
	check func(*inspection, *ItemResult)
}

// Nature returns the nature that the item belongs to.
func (i Item) Nature() Nature { return natureOf(i.ID) }

// Name returns the item's name in lang ("zh-CN" or "en").
func (i Item) Name(lang string) string { return text(lang, "item."+i.ID, nil) }

// input is what an item needs beside description and bytes. Its value is the code of the reason that a report gives without it.
type input string

const (
	needNothing input = ""
	needForm    input = "no_form"      // a delivery with a form of its own: bag, DA/T 93 tree, EEP
	needMedium  input = "no_medium"    // a delivery on a carrier
	needStore   input = "not_stored"   // a record in a repository, with its copies
	needEngine  input = "no_engine"    // a service outside this program
	needPerson  input = "needs_person" // somebody who looks
)

// without returns the result of an item whose input is missing: there is nothing to look at, or nobody has looked.
func (n input) without() Result {
	switch n {
	case needForm, needMedium, needStore:
		return Skip
	default:
		return Open
	}
}

// Items returns the table of all items that this program knows, in the order of reports. Item 1-9 of DA/T 70 is not among them: its text is
// not known to us.
func Items() []Item {
	return []Item{
		{"1-1a", Automatic, needNothing, (*inspection).digests},
		{"1-1b", External, needNothing, (*inspection).signatures},
		{"1-1c", External, needNothing, (*inspection).signatures},
		{"1-1d", Automatic, needNothing, (*inspection).signatures},
		{"1-2", Automatic, needNothing, (*inspection).metadata},
		{"1-3", Automatic, needNothing, (*inspection).metadata},
		{"1-4", Automatic, needNothing, (*inspection).metadata},
		{"1-5", Automatic, needNothing, (*inspection).metadata},
		{"1-6", Automatic, needNothing, (*inspection).metadata},
		{"1-7", Automatic, needNothing, (*inspection).metadata},
		{"1-8", Automatic, needNothing, (*inspection).metadata},
		{"1-10", Automatic, needForm, (*inspection).attributes},
		{"1-11", Automatic, needForm, nil},
		{"1-12", Automatic, needForm, nil},
		{"1-13", Automatic, needForm, nil},
		{"1-14", Automatic, needNothing, (*inspection).identity},

		{"2-1", Automatic, needNothing, (*inspection).counts},
		{"2-2", Automatic, needNothing, (*inspection).sizes},
		{"2-3", Automatic, needNothing, (*inspection).metadata},
		{"2-4", Automatic, needNothing, (*inspection).metadata},
		{"2-5", Automatic, needNothing, (*inspection).metadata},
		{"2-6", Automatic, needForm, nil},
		{"2-7", Automatic, needNothing, (*inspection).presence},
		{"2-8", Automatic, needNothing, (*inspection).metadata},
		{"2-9", Automatic, needNothing, (*inspection).metadata},
		{"2-10", Automatic, needForm, nil},
		{"2-11", Automatic, needForm, nil},

		{"3-1", Automatic, needForm, nil},
		{"3-2", Automatic, needStore, nil},
		{"3-3", Automatic, needNothing, (*inspection).allowed},
		{"3-4", Automatic, needNothing, (*inspection).contents},
		{"3-5", Automatic, needNothing, (*inspection).longTerm},
		{"3-6", Manual, needPerson, nil},
		{"3-7", Automatic, needForm, nil},
		{"3-8", Automatic, needNothing, (*inspection).packing},

		{"4-1", External, needEngine, (*inspection).engine},
		{"4-2", External, needEngine, (*inspection).viruses},
		{"4-3", Automatic, needMedium, nil},
		{"4-4", Automatic, needMedium, nil},
		{"4-5", Manual, needMedium, nil},
		{"4-6", External, needMedium, nil},
		{"4-7", Manual, needPerson, nil},

		{"X-1", Automatic, needNothing, (*inspection).secrecy},
		{"X-2", Automatic, needNothing, (*inspection).marks},
		{"X-3", Automatic, needNothing, (*inspection).persons},
		{"X-4", Automatic, needNothing, (*inspection).opening},
		{"X-5", Automatic, needNothing, (*inspection).metadata},
		{"X-6", Automatic, needNothing, (*inspection).legacy},
		{"X-7", Automatic, needNothing, (*inspection).paths},
		{"X-8", Automatic, needStore, nil},
		{"X-9", Automatic, needStore, nil},
		{"X-10", Automatic, needStore, nil},
		{"X-11", Automatic, needStore, nil},
		{"X-12", Automatic, needForm, nil},
	}
}
