# A resource manager has one more callback.
s/^} RmgrData;/void *added; &/
