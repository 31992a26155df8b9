// A fake of Apple's SwiftUI. It draws nothing, but a test can list the controls of a view and use them.

@_exported import Combine
@_exported import UIKit

@MainActor
public protocol View {
    associatedtype Body: View
    @ViewBuilder var body: Body { get }
}

public enum TextInputAutocapitalization { case never }

extension View {
    public func frame(height: CGFloat?) -> some View { self }
    public func textInputAutocapitalization(_ value: TextInputAutocapitalization?) -> some View { self }
    public func autocorrectionDisabled() -> some View { self }

    /// Only in the fake: this view and all views in it.
    public var descendants: [any View] {
        if let group = self as? AnyView { return group.children.flatMap { $0.descendants } }
        return [self] + body.descendants
    }
}

@MainActor
public protocol Scene {}

@MainActor
public protocol App {
    associatedtype Body: Scene
    var body: Body { get }
    init()
}

extension App {
    public static func main() {}
}

public struct WindowGroup<Content: View>: Scene {
    public let content: Content

    public init(@ViewBuilder content: () -> Content) { self.content = content() }
}

public protocol PrimitiveView: View {}

extension PrimitiveView {
    public var body: AnyView { AnyView(children: []) }
}

public struct AnyView: PrimitiveView {
    let children: [any View]
}

@MainActor
@resultBuilder
public enum ViewBuilder {
    public static func buildBlock(_ views: any View...) -> AnyView { AnyView(children: views) }
    public static func buildOptional(_ view: AnyView?) -> AnyView { view ?? AnyView(children: []) }
}

public struct Text: PrimitiveView {
    public let content: String

    public init(_ content: String) { self.content = content }
}

public struct TextField: PrimitiveView {
    public let title: String
    public let text: Binding<String>

    public init(_ title: String, text: Binding<String>) { (self.title, self.text) = (title, text) }
}

public struct Button: PrimitiveView {
    public let title: String
    public let action: @MainActor () -> Void

    public init(_ title: String, action: @escaping @MainActor () -> Void) {
        (self.title, self.action) = (title, action)
    }
}

public struct List<Content: View>: View {
    public let body: Content

    public init(@ViewBuilder content: () -> Content) { body = content() }
}

public struct ForEach<Data: RandomAccessCollection, Content: View>: View where Data.Element: Identifiable {
    public let body: AnyView

    public init(_ data: Data, @ViewBuilder content: @escaping (Data.Element) -> Content) {
        body = AnyView(children: data.map(content))
    }
}

public struct UIViewRepresentableContext<Representable: UIViewRepresentable> {
    public let coordinator: Representable.Coordinator
}

@MainActor
public protocol UIViewRepresentable: PrimitiveView {
    associatedtype UIViewType: UIView
    associatedtype Coordinator
    typealias Context = UIViewRepresentableContext<Self>

    func makeCoordinator() -> Coordinator
    func makeUIView(context: Context) -> UIViewType
    func updateUIView(_ view: UIViewType, context: Context)
    static func dismantleUIView(_ view: UIViewType, coordinator: Coordinator)
}

@dynamicMemberLookup
public struct Binding<Value> {
    let read: () -> Value
    let write: (Value) -> Void

    public var wrappedValue: Value {
        get { read() }
        nonmutating set { write(newValue) }
    }

    public subscript<Part>(dynamicMember path: WritableKeyPath<Value, Part>) -> Binding<Part> {
        Binding<Part>(read: { wrappedValue[keyPath: path] }, write: { wrappedValue[keyPath: path] = $0 })
    }
}

@propertyWrapper
public struct State<Value> {
    public let projectedValue: Binding<Value>

    public var wrappedValue: Value {
        get { projectedValue.wrappedValue }
        nonmutating set { projectedValue.wrappedValue = newValue }
    }

    public init(wrappedValue: Value) {
        var value = wrappedValue
        projectedValue = Binding(read: { value }, write: { value = $0 })
    }
}

extension State where Value: ExpressibleByNilLiteral {
    public init() { self.init(wrappedValue: nil) }
}

@propertyWrapper
public struct ObservedObject<Object: ObservableObject> {
    public var wrappedValue: Object

    public init(wrappedValue: Object) { self.wrappedValue = wrappedValue }
}
