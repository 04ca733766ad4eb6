package cluster

import "github.com/salvor-project/salvor/internal/base/i18n"

// Suspects are the recent changes to the API objects on which a broken link depends.
type Suspects struct {
	Link LinkName `json:"link"`
	// Changes begins with those that Undo reverts. Each is named after its object, its ID and its writer.
	Changes []SetupChange `json:"changes,omitempty"`
	// Undo describes the likeliest undo that the API server accepts and that has not been tried. It is absent if there is none.
	Undo i18n.Text `json:"undo,omitzero"`
	// Later describes the undos that follow if that one does not help, in order.
	Later []i18n.Text `json:"later,omitempty"`
	// ByHand has the IDs of the likeliest changes, if only a person may undo them and there is nothing else to try.
	ByHand []string `json:"byHand,omitempty"`
}
