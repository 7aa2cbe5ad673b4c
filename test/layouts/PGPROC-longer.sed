# A process has one more field at its end, which moves all processes but the first.
s/^.*	lockGroupLink;/& char added[256];/
