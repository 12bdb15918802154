using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using MongoDB.Bson;
using static Cluster.Buckets.Typed.ExpressionValues;

namespace Cluster.Buckets.Typed;

/// <summary>Translates the lambdas of an index. One on stored members of all objects needs no <see cref="IndexDefinition"/>.</summary>
internal sealed class TypedIndex
{
    private readonly List<string> _fields = [];
    private readonly List<StoredMember> _read = [];
    private readonly BsonDocument _computed = [];
    private readonly LambdaExpression _key;
    private readonly StoredMember _root;

    private TypedIndex(StoredMember root, LambdaExpression key, LambdaExpression? where)
    {
        _root = root;
        _key = key;
        Add(key.Body);
        Name = string.Join(',', _fields);
        if (where is null && _computed.ElementCount == 0) return;
        (BsonDocument Filter, bool IsExact) part = where is null ? ([], true) : TypedFilter.Of(root, where);
        const string OwnCode = "the store cannot run your code or a culture for an index; store the result in a plain member";
        if (!part.IsExact) throw Refuse(where!.Body, OwnCode);
        if (!_read.TrueForAll(member => PlainMembers.IsPlain(member) && !member.IsSet)) throw Refuse(key.Body, OwnCode);
        var parts = new BsonDocument
        {
            [IndexDefinition.Fields] = Name,
            [IndexDefinition.Computed] = _computed,
            [IndexDefinition.Where] = part.Filter,
            [IndexDefinition.Checks] = new BucketQuery().And([.. _read.Select(member => member.FormCheck).Distinct()]).Filter,
        };
        if (OlderDocuments() is { } older) parts[IndexDefinition.Older] = older;
        Definition = JsonText.Of(parts, JsonForm.Exact);
        Name = IndexDefinition.NameMark + LambdaText.Of(key) + (where is null ? "" : $" where {LambdaText.Of(where)}");
    }

    public string Name { get; }

    /// <summary>Null if the name says all.</summary>
    public string? Definition { get; }

    /// <summary>The places whose stored values are keys.</summary>
    public List<StoredMember> Members { get; } = [];

    /// <summary>One of those whose values may be equal although their stored forms differ; null if there is none.</summary>
    public StoredMember? WithOwnEquality { get; private set; }

    public static TypedIndex Of(StoredMember root, LambdaExpression key, LambdaExpression? where)
    {
        var index = new TypedIndex(root, key, where);
        if (index.Definition is null || index.Definition == new TypedIndex(root, key, where).Definition) return index;
        throw BucketException.Invalid(
            $"the index {index.Name} has a value or an initializer that differs each time, such as the present time; use fixed ones");
    }

    private void Add(Expression key)
    {
        var places = new Places(_key, _root);
        switch (Unwrap(key))
        {
            case NewExpression { Members: not null } several:
                foreach (var part in several.Arguments) Add(part);
                break;
            case MemberExpression { Member.Name: nameof(Uri.OriginalString), Expression: { } address } when address.Type == typeof(Uri):
                AddStored(places.Locate(address));
                break;
            case var stored when stored is MethodCallExpression { Method.Name: "Select" } || places.Find(stored) is not null:
                foreach (var member in places.IndexedBy(stored))
                {
                    AddStored(member);
                    var single = member.Kind == JsonTypeInfoKind.Enumerable ? member.Element : member;
                    if (!member.IsKey && !PlainMembers.HasPlainEquality(single.Type)) WithOwnEquality = member;
                }

                break;
            case var constant when IsConstant(constant): throw Refuse(constant, "it does not depend on the object");
            default:
                _fields.Add($"({_fields.Count})"); // No document has that field.
                _computed[_fields[^1]] = TypedSort.Computed(Expression.Lambda(key, _key.Parameters), _root, _read);
                break;
        }
    }

    /// <summary>Finds the documents without any member of the key. Null if their key has a null, which may repeat anyway.</summary>
    private BsonDocument? OlderDocuments()
    {
        if (_read is []) return null;
        bool hasNull = !_read.Exists(member => member.HasFallback || member.FullSteps.Length > 1)
            && _computed.Values.Any(program => new Computation(program, new FilterParser()).ValueOf(new BsonDocument()) is null);
        if (hasNull) return null;

        // The expression reads the objects on the way to a member too.
        var members = _read.Where(member =>
            !_read.Exists(other => other.FullPath.StartsWith(member.FullPath + ".", StringComparison.Ordinal)));
        var paths = members.Concat(Members).SelectMany(PathsOf).Distinct();
        return MemberConditions.Join("$and", [.. paths.Select(path => MemberConditions.On(path, new("$exists", false)))]);
    }

    /// <summary>Its own path, and those of the other spellings from which it may load.</summary>
    private static IEnumerable<string> PathsOf(StoredMember member) =>
    [
        member.FullPath,
        .. from step in member.FullSteps
           let other = FormerNames.OtherSpellingOf(step)
           where other is not null
           select step.FullPath[..^step.Name.Length] + other,
    ];

    private void AddStored(StoredMember member)
    {
        Members.Add(member);
        _fields.Add(FieldPath.Parse(member.FullPath).Text);
    }
}
