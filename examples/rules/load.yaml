# By measured load, as the load assignor does. Add eligible, together or limit.
name: by-load
balance: load
