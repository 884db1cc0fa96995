# Balances the load that members measure, as the load assignor does. To restrict
# the assignment, add the rules eligible, together or limit.
name: by-load
balance: load
