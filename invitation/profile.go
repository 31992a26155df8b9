package invitation

import (
	"strings"
	"unicode"
)

// The size limits of a [Profile], in bytes. With these sizes a profile fits into a push beside its links.
const (
	MaxName    = 128
	MaxPicture = 512
)

// Profile is how a user appears to the other side of a call. Either field may be empty.
type Profile struct {
	Name    string // plain text, such as "Dr. Zoë Müller"
	Picture string // an http or https URL, which nodes never request
}

// Clean returns a profile that is safe to send and to show. The name becomes one line of valid UTF-8 with at most
// [MaxName] bytes. It loses the characters that change the direction of text, because they would also reorder the text
// around the name. The picture is dropped unless it is an http or https URL of at most [MaxPicture] bytes.
func (p Profile) Clean() Profile {
	name := strings.Join(strings.Fields(strings.Map(nameRune, p.Name)), " ")
	if len(name) > MaxName {
		name = strings.TrimSpace(strings.ToValidUTF8(name[:MaxName], ""))
	}
	if !strings.ContainsFunc(name, visible) { // a screen then shows the user id instead of a blank
		name = ""
	}
	if !validPicture(p.Picture) {
		p.Picture = ""
	}
	return Profile{strings.Clone(name), strings.Clone(p.Picture)} // so that no larger text stays in memory
}

func visible(r rune) bool {
	return r != ' ' && !unicode.In(r, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

func nameRune(r rune) rune {
	switch {
	case unicode.IsControl(r):
		return ' '
	case unicode.Is(unicode.Bidi_Control, r):
		return -1
	}
	return r
}

func validPicture(url string) bool {
	scheme, rest, _ := strings.Cut(url, "://")
	isWeb := strings.EqualFold(scheme, "https") || strings.EqualFold(scheme, "http")
	needsEscape := func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) || strings.ContainsRune(`"<>\`, r) }
	return isWeb && rest != "" && ValidText(url, MaxPicture) && !strings.ContainsFunc(url, needsEscape)
}

// OrNil returns nil for the zero value, and otherwise a copy. Types of which a node has millions keep such a pointer.
func (p Profile) OrNil() *Profile {
	if p == (Profile{}) {
		return nil
	}
	return new(p)
}

// OrZero is the inverse of [Profile.OrNil].
func (p *Profile) OrZero() Profile {
	if p == nil {
		return Profile{}
	}
	return *p
}
