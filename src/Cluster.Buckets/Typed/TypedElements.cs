using System.Collections.Concurrent;
using System.Linq.Expressions;
using MongoDB.Bson;

namespace Cluster.Buckets.Typed;

/// <summary>
/// Translates an <see cref="ElementUpdate"/>. Its expressions become those of a class with the element as its one member, so all rules
/// for filters and updates hold for elements too.
/// </summary>
internal sealed class TypedElements
{
    private static readonly ConcurrentDictionary<Type, StoredMember> Roots = [];

    private readonly StoredMember _root;
    private readonly Func<object, object?> _test;
    private readonly BsonDocument _filter;
    private readonly bool _isExact;

    /// <param name="removes">The matches are removed, and not changed.</param>
    public TypedElements(LambdaExpression test, bool removes)
    {
        _root = Roots.GetOrAdd(test.Parameters[0].Type, static type => new(typeof(Holder<>).MakeGenericType(type)));
        var onHolder = OnHolder(test);
        (_filter, _isExact) = TypedFilter.Of(_root, onHolder);
        // A later step may move the update to the client. By then the variables of this test may have other values.
        _test = ObjectLambda.Compile(onHolder);
        Change = removes ? null : new(_root);
    }

    /// <summary>Takes expressions from <see cref="OnHolder"/>. Null if the matches are removed.</summary>
    public TypedUpdate? Change { get; }

    public bool NeedsObjects => !_isExact || Change?.NeedsObjects == true;

    public static LambdaExpression OnHolder(LambdaExpression onElement)
    {
        var element = onElement.Parameters[0];
        var holder = Expression.Parameter(typeof(Holder<>).MakeGenericType(element.Type), element.Name);
        var substitution = new Substitution(element, Expression.Property(holder, nameof(Holder<>.Element)));
        return Expression.Lambda(substitution.Visit(onElement.Body), holder);
    }

    /// <summary>False if the list has rules of its own for its elements, such as numbers as text.</summary>
    public bool Fits(StoredMember element) => _root.Members[0].Type == element.Type && _root.Members[0].MayBeText == element.MayBeText;

    public BsonDocument InStore()
    {
        if (Change is null) return new(ElementUpdate.Where, _filter);
        if (Change.RandomRefusal is { } reason) throw BucketException.Invalid(reason);
        var filter = new BucketQuery(_filter).And([.. Change.FormChecks, .. Change.Conditions]).Filter;
        return new() { [ElementUpdate.Where] = filter, [ElementUpdate.Update] = Change.Close() };
    }

    /// <summary>It tests each element as it loads.</summary>
    public ElementUpdate InClient()
    {
        if (Change is null) return new(holder => _test(Load(holder)) is true, change: null);
        var conditions = new BucketQuery().And(Change.Conditions).Filter;
        var castChecks = new FilterParser().Parse(conditions);
        var update = new DocumentUpdate(Change.Close(), default, Change.ElementsInClient()) { Takeovers = new(conditions) };
        return new(
            holder => _test(Load(holder)) is true && castChecks.Matches(holder), holder => update.Apply(Change.RemoveEqual(holder)));
    }

    private object Load(BsonDocument holder)
    {
        try
        {
            return Contracts.Read(RawBson.Encode(holder), _root.Type)!;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new BucketException(BucketError.InvalidInput, $"an element does not load: {e.Message}", e);
        }
    }

    internal sealed class Holder<TItem>
    {
        public TItem Element { get; set; } = default!;
    }

    private sealed class Substitution(ParameterExpression parameter, Expression value) : ExpressionVisitor
    {
        protected override Expression VisitParameter(ParameterExpression node) => node == parameter ? value : node;
    }
}
