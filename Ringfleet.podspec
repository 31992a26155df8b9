require 'json'

Pod::Spec.new do |spec|
  spec.name = 'Ringfleet'
  spec.version = JSON.parse(File.read(File.join(__dir__, 'package.json')))['version']
  spec.summary = "Calls and call invitations with a ringfleet server"
  spec.homepage = 'https://github.com/ringfleet/ringfleet'
  spec.license = { type: 'Apache-2.0', file: 'LICENSE' }
  spec.authors = 'The ringfleet authors'
  spec.source = { git: "#{spec.homepage}.git", tag: "v#{spec.version}" }
  spec.swift_version = '6.0'
  spec.ios.deployment_target = '16.0'
  spec.osx.deployment_target = '13.0'
  spec.source_files = 'sdk/swift/Sources/Ringfleet/**/*.swift'
  # The modules share declarations with the access level `package`.
  spec.pod_target_xcconfig = { 'OTHER_SWIFT_FLAGS' => '$(inherited) -package-name ringfleet' }
end
