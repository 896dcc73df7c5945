/* The engine's side of walk_model.h: it maps the names that a model defines to the entries of a table. */

static struct walk_model linked_model;

/* Make this copy of the engine walk a model. Call this before any other function. */
API void walks_attach(const struct walk_model *model)
{
    if (!linked_model.words) /* running walks may be reading the table */
        linked_model = *model;
}

#define MODEL_WORDS linked_model.words
#define MODEL_PROPERTIES linked_model.properties
#define MODEL_COVERS linked_model.covers
#define MODEL_PROCESSES linked_model.processes
#define MODEL_VIEWS linked_model.views
#define ROW_WORDS linked_model.row_words
#define overflow_flag linked_model.overflow
#define model_canonical linked_model.canonical
