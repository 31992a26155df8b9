require 'json'

Pod::Spec.new do |spec|
  spec.name = 'RingfleetWebRTC'
  spec.version = JSON.parse(File.read(File.join(__dir__, 'package.json')))['version']
  spec.summary = "Audio and video for ringfleet's calls"
  spec.homepage = 'https://github.com/ringfleet/ringfleet'
  spec.license = { type: 'Apache-2.0', file: 'LICENSE' }
  spec.authors = 'The ringfleet authors'
  spec.source = { git: "#{spec.homepage}.git", tag: "v#{spec.version}" }
  spec.swift_version = '6.0'
  spec.ios.deployment_target = '16.0'
  spec.source_files = 'sdk/swift/RingfleetWebRTC/Sources/**/*.swift'
  spec.dependency 'Ringfleet', spec.version.to_s
  spec.dependency 'WebRTC-lib', '>= 124.0.0', '!= 141.0.0', '< 149.0.0' # as in the package for SwiftPM
end
