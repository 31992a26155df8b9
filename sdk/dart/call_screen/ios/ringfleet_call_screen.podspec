Pod::Spec.new do |s|
  s.name = 'ringfleet_call_screen'
  s.version = '0.1.0'
  s.summary = 'PushKit, the audio session and the ringback tone for ringfleet in Flutter.'
  s.homepage = 'https://github.com/ringfleet/ringfleet'
  s.author = 'The ringfleet authors'
  s.source = { :path => '.' }
  s.source_files = 'ringfleet_call_screen/Sources/ringfleet_call_screen/*.swift'
  s.frameworks = 'AVFoundation', 'CallKit', 'PushKit', 'UIKit'
  s.dependency 'Flutter'
  s.dependency 'flutter_callkit_incoming'
  s.platform = :ios, '13.0'
  s.swift_version = '5.0'
  s.pod_target_xcconfig = { 'DEFINES_MODULE' => 'YES' }
end
