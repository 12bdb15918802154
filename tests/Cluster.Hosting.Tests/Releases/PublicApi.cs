using System.Reflection;

namespace Cluster.Hosting.Tests.Releases;

/// <summary>The public types of a build's packages, read without running them.</summary>
internal sealed class PublicApi : IDisposable
{
    public static readonly string[] PackagesForUsers =
    [
        "Cluster.Aspire", "Cluster.Buckets", "Cluster.Feed", "Cluster.Hosting", "Cluster.Journal", "Cluster.Journal.Embedded",
        "Cluster.Persistence", "Cluster.Sqlite", "Cluster.Sqlite.Client", "Cluster.Sqlite.EntityFrameworkCore", "Cluster.TestKit",
        "Cluster.Client", "Cluster.Client.EntityFrameworkCore", "Cluster.Client.Journal",
    ];

    private const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static | BindingFlags.DeclaredOnly;

    private readonly MetadataLoadContext _context;

    public PublicApi(BuiltTree tree)
    {
        _context = new(new PathAssemblyResolver(tree.References));
        Types = [.. tree.Packages.SelectMany(name => _context.LoadFromAssemblyName(name).GetExportedTypes())];
    }

    public HashSet<Type> Types { get; }

    public IEnumerable<Type> ForUsers => Reach(Types.Where(type => PackagesForUsers.Contains(type.Assembly.GetName().Name)));

    public static string NameOf(Type type) => type.FullName!.Replace('+', '.');

    /// <summary>These types, and the product's types that their signatures lead to.</summary>
    public HashSet<Type> Reach(IEnumerable<Type> roots)
    {
        var reached = new HashSet<Type>();
        for (var open = new Stack<Type>(roots); open.TryPop(out var type);)
        {
            Type?[] next = [type.GetElementType(), .. type.GenericTypeArguments];
            if (type.IsConstructedGenericType) next[0] = type.GetGenericTypeDefinition();
            else if (Types.Contains(type) && reached.Add(type))
                next = [type.BaseType, .. type.GetInterfaces(), .. Visible(type).SelectMany(TypesOf)];
            foreach (var other in next.OfType<Type>()) open.Push(other);
        }

        return reached;
    }

    public void Dispose() => _context.Dispose();

    /// <summary>Properties and events appear as their accessors.</summary>
    private static IEnumerable<MemberInfo> Visible(Type type) => type.GetMembers(Declared).Where(member => member switch
    {
        MethodBase method => method.IsPublic || method.IsFamily || method.IsFamilyOrAssembly,
        FieldInfo field => field.IsPublic || field.IsFamily,
        _ => false,
    });

    private static IEnumerable<Type?> TypesOf(MemberInfo member) => member is MethodBase method
        ? [(method as MethodInfo)?.ReturnType, .. method.GetParameters().Select(parameter => parameter.ParameterType)]
        : [((FieldInfo)member).FieldType];
}
