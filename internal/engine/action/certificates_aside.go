package action

import "github.com/salvor-project/salvor/internal/base/i18n"

// KindSetCertificatesAside is the Kind of SetCertificatesAside.
const KindSetCertificatesAside Kind = "set-certificates-aside"

// SetCertificatesAside moves certificates and keys away from the stopped server of an embedded member,
// which issues new ones when it starts.
type SetCertificatesAside struct {
	Member string   `json:"member"`
	Files  []string `json:"files"`
	// Aside is the directory below which the files are kept, with their full paths.
	Aside string `json:"aside"`
}

// Kind implements Action.
func (SetCertificatesAside) Kind() Kind { return KindSetCertificatesAside }

// Risk implements Action.
func (SetCertificatesAside) Risk() Risk { return RiskLow }

// Traits implements Action.
func (SetCertificatesAside) Traits() Traits {
	return Traits{Completes: KindStopMember, Optional: OptionalWithQuorum, NonAtomic: true}
}

// Text implements Action.
func (a SetCertificatesAside) Text() i18n.Text {
	return i18n.New("action.set-certificates-aside",
		"Move %d certificate and key files to %s, so that the server issues new ones", len(a.Files), a.Aside)
}

func (a SetCertificatesAside) undo() []Action { return []Action{PutCertificatesBack(a)} }

// KindPutCertificatesBack is the Kind of PutCertificatesBack.
const KindPutCertificatesBack Kind = "put-certificates-back"

// PutCertificatesBack restores the files that were set aside and are still missing. It leaves the new
// ones, because the running server would load the expired ones at once.
type PutCertificatesBack SetCertificatesAside

// Kind implements Action.
func (PutCertificatesBack) Kind() Kind { return KindPutCertificatesBack }

// Risk implements Action.
func (PutCertificatesBack) Risk() Risk { return RiskLow }

// Traits implements Action.
func (PutCertificatesBack) Traits() Traits { return Traits{Optional: AlwaysOptional} }

// Text implements Action.
func (a PutCertificatesBack) Text() i18n.Text {
	return i18n.New("action.put-certificates-back", "Restore the certificates in %s that the server has not yet issued again", a.Aside)
}
