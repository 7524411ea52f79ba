package wire

import "github.com/rowelhq/rowel/core"

// fromAccessCommand returns the message of a command about who is let in, nil for any other.
func fromAccessCommand(command core.Command) *Command {
	switch c := command.(type) {
	case core.CreateToken:
		return &Command{Kind: &Command_CreateToken{&CreateToken{Token: FromToken(&c.Token)}}}
	case core.RevokeToken:
		return &Command{Kind: &Command_RevokeToken{&RevokeToken{Id: c.ID, Owner: c.Owner, By: c.By}}}
	case core.RedeemToken:
		return &Command{Kind: &Command_RedeemToken{&RedeemToken{Id: c.ID, Hash: c.Hash}}}
	case core.RecordEvents:
		return &Command{Kind: &Command_RecordEvents{&RecordEvents{Events: FromAuditEvents(c.Events)}}}
	}
	return nil
}

// toAccessCommand returns the command about who is let in that is in message, nil for any
// other.
func toAccessCommand(message *Command) (core.Command, error) {
	switch kind := message.GetKind().(type) {
	case *Command_CreateToken:
		token, err := ToToken(kind.CreateToken.GetToken())
		if err != nil {
			return nil, err
		}
		return core.CreateToken{Token: token}, nil
	case *Command_RevokeToken:
		m := kind.RevokeToken
		return core.RevokeToken{ID: m.GetId(), Owner: m.GetOwner(), By: m.GetBy()}, nil
	case *Command_RedeemToken:
		return core.RedeemToken{ID: kind.RedeemToken.GetId(), Hash: kind.RedeemToken.GetHash()}, nil
	case *Command_RecordEvents:
		events, err := ToAuditEvents(kind.RecordEvents.GetEvents())
		if err != nil {
			return nil, err
		}
		return core.RecordEvents{Events: events}, nil
	}
	return nil, nil
}

// FromToken returns the token's message.
func FromToken(t *core.Token) *Token {
	return &Token{
		Id: t.ID, Hash: t.Hash, Role: t.Role, Name: t.Name, Most: t.Most, Comment: t.Comment, CreatedBy: t.CreatedBy,
		CreatedAt: FromTime(t.CreatedAt), ExpiresAt: FromTime(t.ExpiresAt), Hosts: t.Hosts, Reusable: t.Reusable,
		ActsFor: t.ActsFor,
	}
}

// ToToken returns the token in m, or an Invalid error.
func ToToken(m *Token) (core.Token, error) {
	created, err := ToTime(m.GetCreatedAt())
	if err != nil {
		return core.Token{}, err
	}
	expires, err := ToTime(m.GetExpiresAt())
	if err != nil {
		return core.Token{}, err
	}
	return core.Token{
		ID: m.GetId(), Hash: m.GetHash(), Role: m.GetRole(), Name: m.GetName(), Most: m.GetMost(), Comment: m.GetComment(),
		CreatedBy: m.GetCreatedBy(), CreatedAt: created, ExpiresAt: expires, Hosts: m.GetHosts(), Reusable: m.GetReusable(),
		ActsFor: m.GetActsFor(),
	}, nil
}

// FromAuditEvent returns the event's message.
func FromAuditEvent(e *core.AuditEvent) *AuditEvent {
	return &AuditEvent{
		Number: e.Number, At: FromTime(e.At), User: ValidText(e.User), From: ValidText(e.From), Call: ValidText(e.Call),
		Target: ValidText(e.Target), Refused: ValidText(e.Refused), Denied: e.Denied, Times: e.Times,
		Automatic: e.Automatic, Coded: FromMessage(e.Coded),
	}
}

// ToAuditEvent returns the event in m, or an Invalid error.
func ToAuditEvent(m *AuditEvent) (core.AuditEvent, error) {
	at, err := ToTime(m.GetAt())
	refused, coded := toSentence(m.GetRefused(), m.GetCoded())
	return core.AuditEvent{
		Number: m.GetNumber(), At: at, User: m.GetUser(), From: m.GetFrom(), Call: m.GetCall(), Target: m.GetTarget(),
		Refused: refused, Coded: coded, Denied: m.GetDenied(), Times: m.GetTimes(), Automatic: m.GetAutomatic(),
	}, err
}

// FromAuditEvents returns the messages of events.
func FromAuditEvents(events []core.AuditEvent) []*AuditEvent {
	return convertByPointer(events, FromAuditEvent)
}

// ToAuditEvents returns the events in messages, or an Invalid error.
func ToAuditEvents(messages []*AuditEvent) ([]core.AuditEvent, error) {
	return parseAll(messages, ToAuditEvent)
}
