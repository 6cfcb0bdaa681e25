"""The parts of the scenario `problems`: faults, and the four places that must report them."""
