package inventory

// Impersonation is whom a role or a service account may act as.
type Impersonation int

// The levels of impersonation, in ascending order.
const (
	ImpersonatesNobody Impersonation = iota
	// ImpersonatesAccounts allows only service accounts.
	ImpersonatesAccounts
	// ImpersonatesUsers allows users, and perhaps service accounts.
	ImpersonatesUsers
)

// Impersonators returns whom each service account in a binding may act as, by its ID. It ignores the
// default roles edit and admin: they allow impersonation, but ordinary applications have them too.
func (in *Inventory) Impersonators() map[string]Impersonation {
	out := map[string]Impersonation{}
	for _, b := range in.Bindings {
		if b.Role.Resource == "clusterroles" && (b.Role.Name == "edit" || b.Role.Name == "admin") {
			continue
		}
		for _, s := range b.Subjects {
			if account := b.Account(s); account != "" {
				out[account] = max(out[account], in.roleImpersonates[b.Role])
			}
		}
	}
	return out
}
