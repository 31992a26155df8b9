package homes

import (
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the directory's part in the back end's orders for calls.

// ordersOf returns the orders and the limits that this node has for a user.
func (h *Host) ordersOf(user invitation.User) (orders []call.Order, limits []call.StandingLimit) {
	o := h.options.Calls
	if o != nil && o.Orders != nil {
		orders = o.Orders(user)
	}
	if o != nil && o.Limits != nil {
		limits = o.Limits(user)
	}
	return orders, limits
}

// enforceOrders answers an envelope for the directory with the orders that its sender lacks.
func (h *Host) enforceOrders(e *call.Envelope) {
	orders, limits := h.ordersOf(e.To.Device.User)
	if answer := call.Enforce(orders, e); answer != nil {
		h.sendCall(answer)
	}
	if answer := call.EnforceLimit(limits, e); answer != nil {
		h.sendCall(answer)
	}
}

// noOrders implements directory.Config.NoOrders.
func (h *Host) noOrders(user invitation.User, wanted bool) bool {
	laterOnesFollow := wanted && h.sendsOrders()
	if !laterOnesFollow && !h.hasAllOrders() {
		return false
	}
	orders, limits := h.ordersOf(user)
	return len(orders) == 0 && len(limits) == 0
}

func (h *Host) sendsOrders() bool {
	o := h.options.Calls
	return o != nil && o.SendsOrders != nil && o.SendsOrders()
}

func (h *Host) hasAllOrders() bool {
	o := h.options.Calls
	return o != nil && o.HasAllOrders != nil && o.HasAllOrders()
}

// SendOrders sends the orders and the limits of a user to each of that user's homes that has a returned call. Call it
// when this node has got such an order, because the home may have registered first.
func (h *Host) SendOrders(user invitation.User) {
	if h.view.Load().Owner(user) != h.options.Self {
		return
	}
	for _, to := range h.directory.homesThatWantOrders(user) {
		h.sendOrdersTo(to)
	}
}

// SendOrdersFunc calls [Host.SendOrders] for each user in this node's directory for whom match returns true.
func (h *Host) SendOrdersFunc(match func(invitation.User) bool) {
	h.directory.eachUser(match, h.SendOrders)
}

func (h *Host) sendOrdersTo(to facts.Address) {
	orders, limits := h.ordersOf(to.Device.User)
	if e := call.OrdersEnvelope(h.options.Self, to, orders, limits); e != nil {
		h.sendCall(e)
	}
}
