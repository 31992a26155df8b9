require 'json'

Pod::Spec.new do |spec|
  spec.name = 'RingfleetObjC'
  spec.version = JSON.parse(File.read(File.join(__dir__, 'package.json')))['version']
  spec.summary = "The call invitations of Agora's RTM SDK 1.x on ringfleet, for Objective-C. Not made or endorsed by Agora"
  spec.homepage = 'https://github.com/ringfleet/ringfleet'
  spec.license = { type: 'Apache-2.0', file: 'LICENSE' }
  spec.authors = 'The ringfleet authors'
  spec.source = { git: "#{spec.homepage}.git", tag: "v#{spec.version}" }
  spec.ios.deployment_target = '16.0'
  spec.osx.deployment_target = '13.0'
  spec.source_files = 'sdk/objc/Sources/**/*.{h,m}'
  spec.public_header_files = 'sdk/objc/Sources/include/**/*.h'
  spec.dependency 'RingfleetAgoraRtmKit', spec.version.to_s
end
