# What differs from detekt's defaults.
complexity:
  LongParameterList:
    ignoreDefaultParameters: true
    constructorThreshold: 8
  TooManyFunctions:
    # Files are split by their job, and short private functions make a long one readable.
    ignorePrivate: true
    ignoreOverridden: true
    thresholdInClasses: 16
    thresholdInFiles: 16
style:
  MagicNumber:
    # Times and limits have names. What remains is the arithmetic of UTF-8, UUIDs and round trips.
    active: false
  ReturnCount:
    # Early returns are the style of this repository.
    active: false
